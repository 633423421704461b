package kafkashore;

import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.platform.commons.support.AnnotationSupport;

/** Recognizes Spring's tests. Spring can be missing from the class path, so this class only compares names. */
final class SpringTests {
    private static final String SPRING_EXTENSION = "org.springframework.test.context.junit.jupiter.SpringExtension";

    private SpringTests() {}

    /** Whether the test class or an enclosing class has Spring's extension, as with {@code @SpringBootTest}. */
    static boolean hasApplicationContext(ExtensionContext context) {
        var annotations = AnnotationSupport.findRepeatableAnnotations(context.getElement(), ExtendWith.class);
        for (ExtendWith annotation : annotations) {
            for (Class<?> extension : annotation.value()) {
                if (isSpringExtension(extension)) {
                    return true;
                }
            }
        }
        return context.getParent().filter(SpringTests::hasApplicationContext).isPresent();
    }

    private static boolean isSpringExtension(Class<?> type) {
        return type != null && (type.getName().equals(SPRING_EXTENSION) || isSpringExtension(type.getSuperclass()));
    }
}
