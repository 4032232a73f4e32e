import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.LongSerializer;

/**
 * Runs loads with Apache Kafka's clients in their default settings. It reads a command per line and responds with a line that
 * starts with "ok". It exits at the end of its input, or at the first failure.
 *
 * <pre>
 * open NAME BOOTSTRAP KIND TOPICS PARTITIONS [CONFIG=VALUE]...   creates the topics NAME-0, NAME-1, ... and joins the groups;
 *                             a CONFIG is the topics', or the producers' if it starts with "producer."
 * start NAME
 * measure NAME MILLISECONDS   responds with acknowledged records a second, and the end-to-end p50 and p99 in ms
 * stop NAME                   checks that each group has received every record; consumers then only send heartbeats
 * close NAME                  deletes the topics
 * </pre>
 */
public final class Loads {
    enum Kind { IDLE, STEADY, SINGLE, BULK }

    static final String PRODUCER_PREFIX = "producer.";
    static final int GROUPS = 3;
    static final int STEADY_PRODUCERS = 10;
    static final int STEADY_TOPICS = 20;
    static final Duration STEADY_INTERVAL = Duration.ofMillis(1);
    static final Duration POLL = Duration.ofMillis(250);
    static final Duration TIMEOUT = Duration.ofMinutes(2);

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        Map<String, Load> loads = new HashMap<>();
        Scanner input = new Scanner(System.in);
        while (input.hasNextLine()) {
            String[] words = input.nextLine().split("[ =]+");
            String name = words[1];
            String result = "";
            switch (words[0]) {
                case "open" -> loads.put(name, new Load(name, words[2], Kind.valueOf(words[3]), Integer.parseInt(words[4]),
                    Integer.parseInt(words[5]), List.of(words).subList(6, words.length)));
                case "start" -> loads.get(name).start();
                case "measure" -> result = loads.get(name).measure(Long.parseLong(words[2]));
                case "stop" -> loads.get(name).stop();
                case "close" -> loads.remove(name).close();
                default -> throw new IllegalArgumentException(words[0] + " is not open, start, measure, stop or close");
            }
            System.out.println("ok " + result);
        }
        System.exit(0);
    }

    static void fail(Throwable error) {
        error.printStackTrace();
        System.exit(1);
    }

    static Thread spawn(Callable<Void> work) {
        Thread thread = new Thread(() -> {
            try {
                work.call();
            } catch (Exception error) {
                fail(error);
            }
        });
        thread.start();
        return thread;
    }

    /** Returns 8 MiB of different JSON values. */
    static List<byte[]> jsonValues(int size) {
        Random random = new Random(1);
        return IntStream.range(0, (8 << 20) / size).mapToObj(order -> {
            StringBuilder json = new StringBuilder("[" + order);
            while (json.length() < size - 64) {
                json.append(",{\"sku\":\"" + Integer.toHexString(random.nextInt()) + "\",\"quantity\":" + random.nextInt(10)
                    + ",\"cents\":" + random.nextInt(100_000) + "}");
            }
            return (json + " ".repeat(size - json.length() - 1) + "]").getBytes(StandardCharsets.UTF_8);
        }).toList();
    }

    /** A record's key is the time when it was due. Equal sums of keys show that no record was lost or repeated. */
    static final class Load {
        final Kind kind;
        final Map<String, Object> config;
        final Map<String, Object> producerConfig;
        final List<String> topics;
        final List<byte[]> values;
        final List<KafkaProducer<Long, byte[]>> producers = new ArrayList<>();
        final List<Group> groups = new ArrayList<>();
        final List<Thread> threads = new ArrayList<>();
        final AtomicLong acknowledged = new AtomicLong();
        final AtomicLong sentKeys = new AtomicLong();
        LongStream.Builder latencies = LongStream.builder(); // guarded by this
        volatile boolean running;

        Load(String name, String bootstrap, Kind kind, int topicCount, int partitions, List<String> settings) throws Exception {
            this.kind = kind;
            config = Map.of("bootstrap.servers", bootstrap);
            producerConfig = new HashMap<>(config);
            Map<String, String> topicConfig = new HashMap<>();
            for (int i = 0; i < settings.size(); i += 2) {
                if (settings.get(i).startsWith(PRODUCER_PREFIX)) {
                    producerConfig.put(settings.get(i).substring(PRODUCER_PREFIX.length()), settings.get(i + 1));
                } else {
                    topicConfig.put(settings.get(i), settings.get(i + 1));
                }
            }
            topics = IntStream.range(0, topicCount).mapToObj(i -> name + "-" + i).toList();
            values = jsonValues(kind == Kind.BULK ? 1024 : 300);
            try (Admin admin = Admin.create(config)) {
                admin.createTopics(topics.stream().map(t -> new NewTopic(t, partitions, (short) 1).configs(topicConfig)).toList()).all().get();
            }
            if (kind == Kind.IDLE || kind == Kind.STEADY) {
                IntStream.range(0, GROUPS).forEach(i -> groups.add(new Group(name + "-" + i)));
                groups.forEach(group -> threads.add(spawn(() -> group.join(topicCount * partitions))));
                awaitThreads();
            }
            if (kind == Kind.STEADY) {
                IntStream.range(0, STEADY_PRODUCERS).forEach(i -> producers.add(newProducer()));
                producers.forEach(producer -> threads.add(spawn(() -> {
                    topics.subList(0, STEADY_TOPICS).forEach(producer::partitionsFor);
                    return null;
                })));
                awaitThreads();
            }
        }

        KafkaProducer<Long, byte[]> newProducer() {
            return new KafkaProducer<>(producerConfig, new LongSerializer(), new ByteArraySerializer());
        }

        void start() {
            running = true;
            Thread sender = spawn(switch (kind) {
                case IDLE -> () -> null;
                case STEADY -> this::sendOnSchedule;
                case SINGLE, BULK -> this::sendAtFullSpeed;
            });
            threads.add(sender);
            groups.forEach(group -> threads.add(spawn(() -> group.consume(sender))));
        }

        Void sendOnSchedule() {
            Random random = new Random();
            long due = System.nanoTime();
            for (int i = 0; running; i++) {
                due += STEADY_INTERVAL.toNanos();
                while (System.nanoTime() < due) {
                    LockSupport.parkNanos(due - System.nanoTime());
                }
                send(producers.get(i % producers.size()), random.nextInt(STEADY_TOPICS), due, i);
            }
            return null;
        }

        Void sendAtFullSpeed() {
            KafkaProducer<Long, byte[]> producer = newProducer();
            for (int i = 0; running; i++) {
                send(producer, 0, System.nanoTime(), i);
                if (kind == Kind.SINGLE) {
                    producer.flush(); // waiting for the future instead would measure linger.ms
                }
            }
            producer.close(Duration.ZERO); // drops the buffer, which would take seconds to send
            return null;
        }

        void send(KafkaProducer<Long, byte[]> producer, int topic, long due, int serial) {
            sentKeys.addAndGet(due);
            producer.send(new ProducerRecord<>(topics.get(topic), due, values.get(serial % values.size())), (metadata, error) -> {
                if (error == null) {
                    acknowledged.incrementAndGet();
                } else if (running) {
                    fail(error);
                }
            });
        }

        String measure(long milliseconds) throws InterruptedException {
            takeLatencies();
            acknowledged.set(0);
            long began = System.nanoTime();
            Thread.sleep(milliseconds);
            double rate = acknowledged.get() * 1e9 / (System.nanoTime() - began);
            long[] sorted = takeLatencies().sorted().toArray();
            if (sorted.length == 0) {
                return rate + " 0 0";
            }
            return rate + " " + sorted[sorted.length / 2] / 1e6 + " " + sorted[(int) (sorted.length * 0.99)] / 1e6;
        }

        synchronized void addLatency(long nanoseconds) {
            latencies.add(nanoseconds);
        }

        synchronized LongStream takeLatencies() {
            LongStream taken = latencies.build();
            latencies = LongStream.builder();
            return taken;
        }

        void stop() throws InterruptedException {
            running = false;
            awaitThreads();
        }

        void awaitThreads() throws InterruptedException {
            for (Thread thread : threads) {
                thread.join();
            }
            threads.clear();
        }

        void close() throws Exception {
            producers.forEach(KafkaProducer::close);
            groups.forEach(group -> group.consumer.close());
            try (Admin admin = Admin.create(config)) {
                admin.deleteTopics(topics).all().get();
            }
        }

        /** A group with one consumer. */
        final class Group {
            final KafkaConsumer<Long, byte[]> consumer;
            long receivedKeys;

            Group(String id) {
                Map<String, Object> withGroup = new HashMap<>(config);
                withGroup.put("group.id", id);
                consumer = new KafkaConsumer<>(withGroup, new LongDeserializer(), new ByteArrayDeserializer());
            }

            Void join(int partitions) throws TimeoutException {
                consumer.subscribe(topics);
                pollUntil("all partitions", () -> consumer.assignment().size() == partitions);
                consumer.assignment().forEach(consumer::position); // a new group skips the records sent before this
                consumer.commitSync();
                return null;
            }

            Void consume(Thread sender) throws TimeoutException {
                while (running || sender.isAlive()) {
                    poll();
                }
                pollUntil("each record once", () -> receivedKeys == sentKeys.get());
                return null;
            }

            void pollUntil(String expected, BooleanSupplier done) throws TimeoutException {
                long deadline = System.nanoTime() + TIMEOUT.toNanos();
                while (!done.getAsBoolean()) {
                    if (System.nanoTime() > deadline) {
                        throw new TimeoutException("group " + consumer.groupMetadata().groupId() + " did not receive " + expected);
                    }
                    poll();
                }
            }

            void poll() {
                for (ConsumerRecord<Long, byte[]> record : consumer.poll(POLL)) {
                    receivedKeys += record.key();
                    addLatency(System.nanoTime() - record.key());
                }
            }
        }
    }
}
