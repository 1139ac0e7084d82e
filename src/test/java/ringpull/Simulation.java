package ringpull;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Tag;

/**
 * Moves a test that only computes to {@code ./ringpull test --simulations}. That tier uses the optimizing compiler, because it runs the
 * same code for minutes. It has no deadlines, so the gate runs it with the CPU time that other stages leave.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Tag("simulation")
public @interface Simulation {}
