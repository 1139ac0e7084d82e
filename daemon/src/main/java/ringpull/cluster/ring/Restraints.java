package ringpull.cluster.ring;

/** The restraints that this node announces. Thread-safe, and never blocks. */
public interface Restraints {
    void set(Restraint restraint, boolean isOn);

    boolean has(Restraint restraint);
}
