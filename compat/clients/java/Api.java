import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.serialization.*;

/**
 * Calls every method of Admin, Producer, Consumer and ShareConsumer, with the same expectations for Queen and Apache Kafka.
 * It changes users and ACLs, so it needs a single broker of its own.
 */
final class Api {
    static final Duration WAIT = Duration.ofSeconds(30), POLL = Duration.ofMillis(100);
    /** The timestamp of a topic's first record. Each later record is a millisecond newer. */
    static final long TIME = System.currentTimeMillis();

    /** The methods that Queen does not serve, by reason. A name stands for all its overloads. */
    static final Map<String, List<String>> NOT_SERVED = Map.of(
        "Queen has no KRaft controllers",
        List.of("describeMetadataQuorum", "addRaftVoter", "removeRaftVoter", "unregisterBroker", "unregisterController"),
        "feature versions rise by themselves",
        List.of("updateFeatures"),
        "Streams groups (KIP-1071) are not supported",
        List.of("describeStreamsGroups", "deleteStreamsGroups", "listStreamsGroupOffsets", "alterStreamsGroupOffsets", "deleteStreamsGroupOffsets"),
        "client telemetry (KIP-714) is not supported",
        List.of("clientInstanceId", "registerMetricForSubscription", "unregisterMetricFromSubscription"));

    private final Set<Method> called = ConcurrentHashMap.newKeySet();
    private final Steps steps = new Steps();
    private final String brokers;
    final Admin admin;

    private Api(String brokers) {
        this.brokers = brokers;
        admin = recorded(Admin.class, Admin.create(config()));
    }

    public static void main(String[] args) {
        var api = new Api(args[0]);
        new ApiAdmin(api, api.admin).addSteps();
        new ApiProducer(api, api.admin).addSteps();
        new ApiConsumer(api, api.admin, "classic").addSteps();
        new ApiConsumer(api, api.admin, "consumer").addSteps();
        new ApiShareConsumer(api, api.admin).addSteps();
        api.step("admin-close", api.admin::close);
        api.step("coverage", api::checkCoverage);
        api.steps.main(Steps.kafkaVersion());
    }

    /** Adds a step. It drops a failure's cause, because Steps would skip a step that needs an unsupported request. */
    void step(String name, Steps.Step step) {
        steps.add(name, () -> {
            try {
                step.run();
            } catch (Exception | AssertionError e) {
                e.printStackTrace();
                throw new AssertionError(e.toString());
            }
        });
    }

    /** Wraps a client to record its calls, including those by which one overload delegates to another. */
    @SuppressWarnings("unchecked")
    private <T> T recorded(Class<? super T> type, T client) {
        return (T) Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, args) -> {
            called.add(method);
            try {
                return method.isDefault() ? InvocationHandler.invokeDefault(proxy, method, args) : method.invoke(client, args);
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        });
    }

    private void checkCoverage() {
        var listed = NOT_SERVED.values().stream().flatMap(List::stream).toList();
        var uncalled = Stream.of(Admin.class, Producer.class, Consumer.class, ShareConsumer.class).flatMap(c -> Stream.of(c.getMethods()))
            .filter(m -> !Modifier.isStatic(m.getModifiers()) && !called.contains(m)).toList();
        var missing = uncalled.stream().filter(m -> !listed.contains(m.getName())).toList();
        Steps.expect(missing.isEmpty(), "call these methods, or list them in NOT_SERVED: " + missing);
        var stale = listed.stream().filter(name -> uncalled.stream().noneMatch(m -> m.getName().equals(name))).toList();
        Steps.expect(stale.isEmpty(), "remove these methods from NOT_SERVED: " + stale);
    }

    private Map<String, Object> config(String... keysAndValues) {
        var config = new HashMap<String, Object>(Map.of("bootstrap.servers", brokers));
        for (int i = 0; i < keysAndValues.length; i += 2) {
            config.put(keysAndValues[i], keysAndValues[i + 1]);
        }
        return config;
    }

    Producer<String, String> producer(String... settings) {
        return recorded(Producer.class, new KafkaProducer<>(config(settings), new StringSerializer(), new StringSerializer()));
    }

    Consumer<String, String> consumer(String... settings) {
        var config = config(settings);
        config.putAll(Map.of("auto.offset.reset", "earliest", "enable.auto.commit", false, "fetch.max.wait.ms", 100));
        return recorded(Consumer.class, new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer()));
    }

    ShareConsumer<String, String> shareConsumer(Deserializer<String> values, String... settings) {
        return recorded(ShareConsumer.class, new KafkaShareConsumer<>(config(settings), new StringDeserializer(), values));
    }

    /** Creates a topic with one partition, which has these values in one batch. Steps also name their groups after it. */
    TopicPartition topic(String... values) throws Exception {
        var tp = new TopicPartition("api-" + UUID.randomUUID(), 0);
        admin.createTopics(List.of(new NewTopic(tp.topic(), 1, (short) 1))).all().get();
        eventually(() -> offset(tp, OffsetSpec.latest()), 0L);
        try (var p = producer("linger.ms", "10000")) {
            for (int i = 0; i < values.length; i++) {
                p.send(new ProducerRecord<>(tp.topic(), 0, TIME + i, null, values[i]));
            }
        }
        return tp;
    }

    long offset(TopicPartition tp, OffsetSpec spec) throws Exception {
        return admin.listOffsets(Map.of(tp, spec)).partitionResult(tp).get().offset();
    }

    /** Changes a config, and waits until it has the wanted value. */
    void alter(ConfigResource resource, AlterConfigOp.OpType op, String name, String value, String want) throws Exception {
        admin.incrementalAlterConfigs(Map.of(resource, List.of(new AlterConfigOp(new ConfigEntry(name, value), op)))).all().get();
        eventually(() -> {
            var entry = admin.describeConfigs(List.of(resource)).all().get().get(resource).get(name);
            return entry == null ? null : entry.value();
        }, want);
    }

    static void receives(Consumer<String, String> c, String... want) throws Exception {
        var got = new ArrayList<String>();
        Steps.until(() -> "received only " + got, () -> {
            c.poll(POLL).forEach(r -> got.add(r.value()));
            return got.size() >= want.length;
        });
        equal(got, List.of(want));
    }

    static <T> T only(Collection<T> all) {
        Steps.expect(all.size() == 1, "got " + all + ", want one element");
        return all.iterator().next();
    }

    static void equal(Object got, Object want) {
        Steps.expect(Objects.equals(got, want), "got " + got + ", want " + want);
    }

    /** Waits for a value. Apache Kafka's broker learns of a change only after its controller has responded. */
    static void eventually(Callable<?> read, Object want) throws Exception {
        var got = new Object[1];
        Steps.until(() -> "got " + got[0] + ", want " + want, () -> {
            try {
                got[0] = read.call();
            } catch (ExecutionException e) {
                if (!(e.getCause() instanceof RetriableException)) {
                    throw e;
                }
                got[0] = e;
            }
            return Objects.equals(got[0], want);
        });
    }

    static void fails(Class<? extends Exception> want, Steps.Step call) {
        Throwable got = null;
        try {
            call.run();
        } catch (Exception e) {
            got = e instanceof ExecutionException ? e.getCause() : e;
        }
        Steps.expect(want.isInstance(got), "got " + got + ", want " + want.getSimpleName());
    }
}
