import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Java's producer and consumer. ../doc.go describes the input and output. */
public class Client {
    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> System.out.println("fatal " + thread.getName() + ": " + e));
        new Thread(() -> consume(args[0], args[1], List.of(args).subList(2, args.length)), "consumer").start();
        produce(args[0]);
        System.exit(0);
    }

    static void produce(String bootstrap) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap);
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
            for (String id : line.split(" ")) {
                String[] parts = id.split("/");
                System.out.println("sent " + id);
                producer.send(new ProducerRecord<>(parts[0], Integer.valueOf(parts[1]), null, id),
                    (metadata, e) -> System.out.println(e == null ? "acked " + id : "failed " + id + " " + e));
            }
        });
    }

    static void consume(String bootstrap, String group, List<String> topics) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", group, "auto.offset.reset", "earliest");
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(topics);
        while (true) {
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                System.out.println("consumed " + record.value());
            }
        }
    }
}
