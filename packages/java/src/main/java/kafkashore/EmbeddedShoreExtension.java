package kafkashore;

import java.util.function.UnaryOperator;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/**
 * The JUnit side of {@link EmbeddedShore}. It starts the cluster of a test without an application context. With one,
 * {@link EmbeddedShoreCustomizer} does that, and Spring resolves the parameters.
 */
final class EmbeddedShoreExtension implements BeforeAllCallback, AfterTestExecutionCallback, ParameterResolver {
    @Override
    public void beforeAll(ExtensionContext context) {
        if (!SpringTests.hasApplicationContext(context)) {
            findOrStart(context);
        }
    }

    @Override
    public void afterTestExecution(ExtensionContext context) {
        if (!FailureReport.hasFailed(context)) {
            return;
        }
        if (SpringTests.hasApplicationContext(context)) {
            var clusters = SpringExtension.getApplicationContext(context).getBeanProvider(ShoreCluster.class);
            clusters.ifUnique(cluster -> FailureReport.attach(context, cluster));
        } else {
            FailureReport.attach(context, findOrStart(context).cluster());
        }
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        Class<?> type = parameter.getParameter().getType();
        boolean isOurs = type == EmbeddedKafkaBroker.class || type == ShoreBroker.class || type == ShoreCluster.class;
        return isOurs && !SpringTests.hasApplicationContext(context);
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        ShoreBroker broker = findOrStart(context);
        return parameter.getParameter().getType() == ShoreCluster.class ? broker.cluster() : broker;
    }

    /** The broker belongs to the innermost class with the annotation. */
    private static ShoreBroker findOrStart(ExtensionContext context) {
        var element = context.getElement().orElseThrow();
        EmbeddedShore annotation = AnnotatedElementUtils.findMergedAnnotation(element, EmbeddedShore.class);
        if (annotation == null) {
            return findOrStart(context.getParent().orElseThrow());
        }
        var store = context.getStore(ExtensionContext.Namespace.create(EmbeddedShoreExtension.class));
        Started started = store.get(element, Started.class);
        if (started == null) {
            started = new Started(EmbeddedShoreReader.startBroker(annotation, UnaryOperator.identity()));
            store.put(element, started);
        }
        return started.broker();
    }

    private record Started(ShoreBroker broker) implements StoredResource {
        @Override
        public void close() {
            broker.destroy();
        }
    }
}
