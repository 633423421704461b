package kafkashore;

import java.util.List;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;

/**
 * Adds the cluster of {@link EmbeddedShore} to an application context. Spring's context cache compares customizers, so
 * test classes with equal annotations can share a context.
 */
record EmbeddedShoreCustomizer(EmbeddedShore annotation) implements ContextCustomizer {
    @Override
    public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
        Class<?> testClass = configuration.getTestClass();
        if (TestContextAnnotationUtils.hasAnnotation(testClass, EmbeddedKafka.class)) {
            throw new IllegalStateException(testClass.getName() + " has both @EmbeddedShore and @EmbeddedKafka, perhaps"
                    + " from a superclass. Remove one of them.");
        }
        var environment = context.getEnvironment();
        ShoreBroker broker = EmbeddedShoreReader.startBroker(annotation, environment::resolvePlaceholders);
        var beans = (DefaultSingletonBeanRegistry) context.getBeanFactory();
        beans.registerSingleton(EmbeddedKafkaBroker.BEAN_NAME, broker);
        beans.registerSingleton("shoreCluster", broker.cluster());
        // Spring destroys beans in reverse order, also after a failed refresh. So the cluster outlives all its clients.
        beans.registerDisposableBean(EmbeddedKafkaBroker.BEAN_NAME, broker);
        addProperties(environment.getPropertySources(), broker);
    }

    /**
     * The broker has set system properties, but the broker of the next context overwrites them. So each context gets a
     * copy with the same precedence.
     */
    private static void addProperties(MutablePropertySources sources, ShoreBroker broker) {
        var source = new MapPropertySource("kafka-shore", broker.addressProperties());
        if (sources.contains(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME)) {
            sources.addBefore(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME, source);
        } else {
            sources.addFirst(source);
        }
    }

    /** Spring finds this class in META-INF/spring.factories, and calls it for every test class. */
    static final class Factory implements ContextCustomizerFactory {
        @Override
        public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> all) {
            EmbeddedShore annotation = TestContextAnnotationUtils.findMergedAnnotation(testClass, EmbeddedShore.class);
            return annotation == null ? null : new EmbeddedShoreCustomizer(annotation);
        }
    }
}
