package kafkashore;

import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionConfigurationException;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * A JUnit extension that starts a cluster for a test class and its nested classes, and resets it before each test.
 * Tests, lifecycle methods and constructors get it as a parameter of the type {@link ShoreCluster}. The report of a
 * failed test has the brokers' advice and log.
 *
 * <p>Use {@code @ExtendWith(ShoreExtension.class)} for one broker, or a static field for other options:
 *
 * <pre>
 * &#64;RegisterExtension
 * static final ShoreExtension SHORE = ShoreExtension.of(ShoreCluster.builder().brokers(3));
 * </pre>
 */
public final class ShoreExtension
        implements BeforeAllCallback, BeforeEachCallback, AfterTestExecutionCallback, ParameterResolver {
    private static final String PARALLEL_PARAMETER = "junit.jupiter.execution.parallel.enabled";

    private final ClusterBuilder builder;
    private final boolean resetsCluster;

    public ShoreExtension() {
        this(ShoreCluster.builder(), true);
    }

    private ShoreExtension(ClusterBuilder builder, boolean resetsCluster) {
        this.builder = builder;
        this.resetsCluster = resetsCluster;
    }

    public static ShoreExtension of(ClusterBuilder builder) {
        return new ShoreExtension(builder, true);
    }

    /** Returns an extension whose tests share their topics and groups. Those tests may run in parallel. */
    public ShoreExtension withoutReset() {
        return new ShoreExtension(builder, false);
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        findOrStart(context);
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        Started started = findOrStart(context);
        // If the extension is registered for a single test, that test has a new cluster of its own.
        if (!resetsCluster || started.owner() == context) {
            return;
        }
        refuseUnsafeReset(context, started.owner());
        try {
            started.cluster().reset();
        } catch (Refusal refusal) {
            throw new ExtensionConfigurationException("The cluster has refused the reset before this test. With ACLs or"
                    + " --data, call withoutReset() on the ShoreExtension.", refusal);
        }
    }

    @Override
    public void afterTestExecution(ExtensionContext context) {
        if (FailureReport.hasFailed(context)) {
            FailureReport.attach(context, findOrStart(context).cluster());
        }
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == ShoreCluster.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return findOrStart(context).cluster();
    }

    /** Classes that run in parallel can inherit one instance of this extension, so JUnit's store has the cluster. */
    private Started findOrStart(ExtensionContext context) {
        var store = context.getStore(ExtensionContext.Namespace.create(ShoreExtension.class));
        Started started = store.get(this, Started.class);
        if (started == null) {
            started = new Started(builder.start(), context);
            store.put(this, started);
        }
        return started;
    }

    private static void refuseUnsafeReset(ExtensionContext test, ExtensionContext owner) {
        if (SpringTests.hasApplicationContext(test)) {
            throw new ExtensionConfigurationException("ShoreExtension resets the cluster before each test, but the"
                    + " listeners of a Spring context keep running. Use @EmbeddedShore instead.");
        }
        if (canRunBesideOthers(test, owner)) {
            throw new ExtensionConfigurationException("The tests of " + owner.getDisplayName() + " run in parallel, so"
                    + " each would reset the cluster of the others. Add @Execution(SAME_THREAD) to the class, or call"
                    + " withoutReset() on the ShoreExtension.");
        }
    }

    /** Whether the test, or a container between it and the owner of the cluster, runs in parallel with its siblings. */
    private static boolean canRunBesideOthers(ExtensionContext test, ExtensionContext owner) {
        if (!test.getConfigurationParameter(PARALLEL_PARAMETER, Boolean::parseBoolean).orElse(false)) {
            return false;
        }
        for (var context = test; context != owner; context = context.getParent().orElseThrow()) {
            if (context.getExecutionMode() == ExecutionMode.CONCURRENT) {
                return true;
            }
        }
        return false;
    }

    private record Started(ShoreCluster cluster, ExtensionContext owner) implements StoredResource {
        @Override
        public void close() {
            cluster.close();
        }
    }
}
