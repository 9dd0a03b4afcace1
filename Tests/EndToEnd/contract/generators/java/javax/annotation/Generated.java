package javax.annotation;

/** Named by the generated client; a project that uses it has the real one from its dependencies. */
public @interface Generated {
    String[] value();

    String date() default "";

    String comments() default "";
}
