package ringpull.cli.pki;

import picocli.CommandLine.Command;
import ringpull.cli.common.CommandGroup;

/** {@code ringpull pki}. */
@Command(
        name = "pki",
        header = "Create and inspect the certificates that nodes use to authenticate each other.",
        description = {
            "If the ring has no certificate authority (CA) yet, init creates one, and issue creates a certificate"
                    + " for each node. If cert-manager, SPIRE or another CA issues your certificates, you need only"
                    + " inspect.",
            "",
            "Run init and issue on a machine that is not a node, and keep ca.key there: anyone with this key can"
                    + " add nodes to the ring. Each node gets its own certificate and key, and ca.pem."
        },
        footer = {
            "  ringpull pki init --cluster lab --dir pki",
            "  ringpull pki issue --name gpu-1 --dir pki",
            "  ringpull pki inspect pki/gpu-1.pem"
        })
public final class PkiCommand extends CommandGroup {}
