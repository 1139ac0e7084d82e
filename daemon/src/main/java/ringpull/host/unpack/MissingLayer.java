package ringpull.host.unpack;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.host.containerd.Snapshotter;

/** A layer of a held pull that containerd's content store still lacks, as the unpacker lists it. */
public record MissingLayer(String namespace, Digest manifest, Digest layer) {
    static List<MissingLayer> findAll(Snapshotter containerd) throws IOException {
        List<MissingLayer> all = new ArrayList<>();
        for (String namespace : containerd.namespaces()) {
            containerd
                    .missingLayers(namespace)
                    .forEach((layer, manifest) -> all.add(new MissingLayer(namespace, manifest, layer)));
        }
        return all;
    }

    String line() {
        return namespace + " " + manifest + " " + layer;
    }

    static MissingLayer parse(String line) throws IOException {
        String[] fields = line.split(" ", -1);
        Optional<MissingLayer> parsed = fields.length != 3
                ? Optional.empty()
                : Digest.tryParse(fields[1])
                        .flatMap(manifest ->
                                Digest.tryParse(fields[2]).map(layer -> new MissingLayer(fields[0], manifest, layer)));
        return parsed.orElseThrow(() -> new IOException("the unpacker is of another version: restart it"));
    }
}
