package ringpull;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Tag;

/**
 * A slow test that only computes. These tests get a JVM of their own with the optimizing compiler, because they run the same code for
 * minutes. For other tests, that compiler costs more CPU time than it saves.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Slow
@Tag("simulation")
public @interface Simulation {}
