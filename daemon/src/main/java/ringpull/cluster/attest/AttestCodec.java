package ringpull.cluster.attest;

import java.time.Duration;
import ringpull.cluster.swarm.wire.SwarmDecoder;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Source;
import ringpull.origin.PublicContent.Subject;
import ringpull.v1.AttestSubject;
import ringpull.v1.Attestation;

/** Converts subjects and answers to messages and back. An invalid message causes an {@link IllegalArgumentException}. */
final class AttestCodec {
    private static final int NAME_CHARS_MAX = Source.WIRE_CHARS_MAX + 256;

    private AttestCodec() {}

    static AttestSubject encode(Subject subject) {
        return AttestSubject.newBuilder()
                .setName(subject.name().wireName())
                .setManifest(subject.kind() == ContentKind.MANIFEST)
                .build();
    }

    static Attestation encode(Answer answer) {
        Attestation.Builder message =
                Attestation.newBuilder().setAgeMillis(answer.age().toMillis());
        if (answer.isServed()) {
            message.setVerdict(Attestation.Verdict.SERVED)
                    .setDigest(answer.digest().toString());
        } else if (answer.verdict().isDenial()) {
            message.setVerdict(Attestation.Verdict.DENIED);
        }
        return message.build();
    }

    static Subject decode(AttestSubject subject) {
        return Subject.of(
                ImageName.ofWire(SwarmDecoder.text(subject.getName(), NAME_CHARS_MAX)), subject.getManifest());
    }

    /** @param delay how long the message may have travelled. It makes only a success older, so that a refusal wins in doubt */
    static Answer decode(Subject subject, Attestation message, Duration delay) {
        Duration age = age(message.getAgeMillis());
        if (message.getVerdict() != Attestation.Verdict.SERVED) {
            return Answer.refusal(message.getVerdict() == Attestation.Verdict.DENIED, age);
        }
        Digest digest = Digest.parse(message.getDigest());
        if (!subject.admits(digest)) {
            throw new IllegalArgumentException("the attestation is for another digest");
        }
        return new Answer(OriginVerdict.FOUND, digest, age.plus(delay));
    }

    static Duration age(long millis) {
        if (millis < 0 || millis > Answer.ANY_AGE.toMillis()) {
            throw new IllegalArgumentException("an age is out of range");
        }
        return Duration.ofMillis(millis);
    }
}
