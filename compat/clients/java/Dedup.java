import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Queen's deduplication with the Java client. Each step has a topic whose ids are in a header and unique
 * across its partitions. A record is written as "partition/id", and several are separated by spaces.
 */
public final class Dedup implements AutoCloseable {
    static final int PARTITIONS = 6;
    static final Map<String, Object> ONE_BATCH = Map.of("linger.ms", 60_000);
    static final Map<String, Object> BATCH_PER_RECORD = Map.of("batch.size", 1, "linger.ms", 0);

    final String brokers;
    final String topic = "java-dedup-" + UUID.randomUUID();
    final List<TopicPartition> partitions = IntStream.range(0, PARTITIONS).mapToObj(i -> new TopicPartition(topic, i)).toList();
    final List<Producer> producers = new ArrayList<>();

    interface Step {
        void run(Dedup d) throws Exception;
    }

    public static void main(String[] args) {
        if (args.length != 1) {
            System.err.println("usage: Dedup HOST:PORT");
            System.exit(2);
        }
        var steps = new Steps();
        String brokers = args[0];
        steps.add("resend", on(brokers, d -> d.resend(null)));
        steps.add("transactions-resend", on(brokers, d -> d.resend("p")));
        steps.add("transactions-repeats", on(brokers, Dedup::repeats));
        steps.add("transactions-only-duplicates", on(brokers, Dedup::onlyDuplicates));
        for (String waiter : List.of("idempotent", "transactional")) {
            for (String batch : List.of("first", "later")) {
                for (String end : List.of("commit", "abort")) {
                    steps.add(String.join("-", "transactions-wait", waiter, batch, end),
                        on(brokers, d -> d.waits(waiter.equals("transactional") ? "waiter" : null, batch.equals("first"), end.equals("commit"))));
                }
            }
        }
        steps.add("transactions-deadlock-first", on(brokers, d -> d.deadlock(3)));
        steps.add("transactions-deadlock-later", on(brokers, d -> d.deadlock(1)));
        steps.main(Steps.kafkaVersion());
    }

    static Steps.Step on(String brokers, Step step) {
        return () -> {
            try (var d = new Dedup(brokers)) {
                step.run(d);
            }
        };
    }

    Dedup(String brokers) throws Exception {
        this.brokers = brokers;
        var config = Map.of("queen.dedup.source", "header:id", "queen.dedup.window.seconds", "3600", "queen.dedup.scope", "queue");
        try (var admin = Admin.create(Map.of("bootstrap.servers", brokers))) {
            admin.createTopics(List.of(new NewTopic(topic, PARTITIONS, (short) 1).configs(config))).all().get();
        }
    }

    @Override
    public void close() {
        producers.forEach(p -> p.client.close(Duration.ZERO));
    }

    /** A producer without keys sends 60 ids, restarts, and sends them again. */
    void resend(String name) throws Exception {
        var ids = IntStream.range(0, 60).mapToObj(i -> "id-" + i).sorted().toList();
        for (int run = 0; run < 2; run++) {
            // The partitioner moves on after each batch.size bytes.
            var p = new Producer(name, Map.of("batch.size", 128)).begin();
            ids.forEach(id -> p.send(null, id));
            p.commit().client.close();
        }
        var got = read().stream().map(ConsumerRecord::value).sorted().toList();
        Steps.expect(got.equals(ids), "read " + got.size() + " records: " + got);
    }

    /** Repeats are dropped at the start, in the middle and at the end of a batch. An abort releases the ids. */
    void repeats() throws Exception {
        var p = new Producer("p", ONE_BATCH);
        p.begin().send("0/x 0/y 0/x 0/z").flush().send("1/x 1/a 1/y 1/b 1/z").flush().abort();
        expect("");
        p.begin().send("1/x 1/y 1/x 1/z").flush().send("2/x 2/a 2/y 2/b 2/z").commit();
        expect("1/x 1/y 1/z 2/a 2/b");
    }

    void onlyDuplicates() throws Exception {
        var p = new Producer("p", ONE_BATCH);
        p.begin().send("0/x").commit();
        p.begin().send("0/x 1/x").flush().send("0/y 1/z").flush();
        try (var c = consumer()) {
            long stable = c.endOffsets(partitions).get(partitions.get(1));
            Steps.expect(stable == 0, "the last stable offset is " + stable + " in an open transaction");
        }
        p.abort();
        p.begin().send("0/x 2/x").commit();
        expect("0/x");
        p.begin().send("2/y 2/z").commit();
        expect("0/x 2/y 2/z");
    }

    /** A producer waits for an open transaction with several batches in flight, and keeps their order. */
    void waits(String name, boolean firstBatch, boolean commit) throws Exception {
        var holder = new Producer("holder", ONE_BATCH).begin().send("0/x").flush();
        var waiter = new Producer(name, BATCH_PER_RECORD).begin();
        if (!firstBatch) {
            waiter.send("1/before").flush();
        }
        waiter.send("1/x 1/a 1/b 1/c 1/d 1/e 1/f");
        Steps.until(() -> "no batch was retried", () -> waiter.retries() > 0);
        waiter.send(2, "other").get();
        Steps.expect(waiter.sent.stream().filter(Future::isDone).count() == 1, "a batch did not wait");
        if (commit) {
            holder.commit();
        } else {
            holder.abort();
        }
        waiter.commit();
        expect((commit ? "0/x " : "") + (firstBatch ? "" : "1/before ") + (commit ? "" : "1/x ") + "1/a 1/b 1/c 1/d 1/e 1/f 2/other");
    }

    /** Each transaction sends the other's id. The younger does so in the given partition, with more batches behind. */
    void deadlock(int partition) throws Exception {
        var older = new Producer("older", BATCH_PER_RECORD).begin().send("0/x").flush();
        var younger = new Producer("younger", BATCH_PER_RECORD).begin().send("1/y").flush();
        String behind = "P/a P/b P/c".replace("P", Integer.toString(partition));
        older.send("0/y");
        var refused = younger.send(partition, "x");
        try {
            younger.send(behind);
        } catch (KafkaException alreadyRefused) {
            // The result of the first record is checked next.
        }
        try {
            refused.get();
            throw new AssertionError("the younger transaction did not fail");
        } catch (ExecutionException e) {
            // Clients before 3.8 have no TransactionAbortableException.
            Steps.expect(e.getCause().getClass().getSimpleName().equals("TransactionAbortableException") || e.getCause() instanceof InvalidRecordException, e.getCause());
        }
        younger.abort().begin().send("1/y " + partition + "/x " + behind);
        older.commit();
        younger.commit();
        expect("0/x 0/y " + behind);
    }

    KafkaConsumer<String, String> consumer() {
        Map<String, Object> config = Map.of("bootstrap.servers", brokers, "isolation.level", "read_committed", "auto.offset.reset", "earliest",
            "fetch.max.wait.ms", 50);
        return new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    }

    /** Reads the committed records that have an id. A last record in each partition shows that none is missing. */
    List<ConsumerRecord<String, String>> read() throws Exception {
        String last = UUID.randomUUID().toString();
        var p = new Producer(null, ONE_BATCH);
        partitions.forEach(at -> p.sent.add(p.client.send(new ProducerRecord<>(topic, at.partition(), null, last))));
        p.flush();
        var got = new ArrayList<ConsumerRecord<String, String>>();
        try (var c = consumer()) {
            c.assign(partitions);
            Steps.until(() -> "read only " + got, () -> {
                c.poll(Duration.ofMillis(200)).forEach(got::add);
                return got.stream().filter(r -> r.value().equals(last)).count() == PARTITIONS;
            });
        }
        return got.stream().filter(r -> r.headers().lastHeader("id") != null).sorted(Comparator.comparing(ConsumerRecord::partition)).toList();
    }

    void expect(String want) throws Exception {
        String got = String.join(" ", read().stream().map(r -> r.partition() + "/" + r.value()).toList());
        Steps.expect(got.equals(want), "read [" + got + "], want [" + want + "]");
    }

    /** A transactional producer, or without a name an idempotent one, for which a commit is only a flush. */
    final class Producer {
        final KafkaProducer<String, String> client;
        final boolean transactional;
        final List<Future<RecordMetadata>> sent = new ArrayList<>();

        Producer(String name, Map<String, Object> more) {
            var config = new HashMap<>(more);
            config.put("bootstrap.servers", brokers);
            transactional = name != null;
            if (transactional) {
                config.put("transactional.id", topic + name);
            }
            client = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
            producers.add(this);
            if (transactional) {
                client.initTransactions();
            }
        }

        Producer begin() {
            if (transactional) {
                client.beginTransaction();
            }
            return this;
        }

        Future<RecordMetadata> send(Integer partition, String id) {
            var record = new ProducerRecord<String, String>(topic, partition, null, id);
            record.headers().add("id", id.getBytes(StandardCharsets.UTF_8));
            var result = client.send(record);
            sent.add(result);
            return result;
        }

        Producer send(String records) {
            for (String record : records.split(" ")) {
                String[] parts = record.split("/");
                send(Integer.valueOf(parts[0]), parts[1]);
            }
            return this;
        }

        /** Fails unless the client reports success for every record. */
        Producer flush() throws Exception {
            client.flush();
            for (var result : sent) {
                result.get();
            }
            sent.clear();
            return this;
        }

        Producer commit() throws Exception {
            flush();
            if (transactional) {
                client.commitTransaction();
            }
            return this;
        }

        Producer abort() {
            client.abortTransaction();
            sent.clear();
            return this;
        }

        double retries() {
            return client.metrics().values().stream().filter(m -> m.metricName().name().equals("record-retry-total"))
                .mapToDouble(m -> (Double) m.metricValue()).sum();
        }
    }
}
