import com.fasterxml.jackson.databind.ObjectMapper;
import io.apicurio.registry.utils.converter.avro.AvroData;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.HashMap;
import java.util.Map;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.EncoderFactory;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.errors.DataException;
import org.apache.kafka.connect.storage.Converter;

/**
 * Writes Avro in Confluent's wire format, and registers its schemas through Confluent's REST API.
 * Confluent's own converter is not on Maven Central, and Apicurio's needs Apicurio's API. Apicurio's
 * AvroData, which derives from Confluent's, maps the schemas and the values.
 */
public class ConfluentAvroConverter implements Converter {
    private final AvroData avroData = new AvroData(100);
    private final Map<org.apache.avro.Schema, Integer> ids = new HashMap<>();
    private String registry;
    private String subjectSuffix;

    @Override
    public void configure(Map<String, ?> config, boolean isKey) {
        registry = (String) config.get("schema.registry.url");
        subjectSuffix = isKey ? "-key" : "-value";
    }

    @Override
    public byte[] fromConnectData(String topic, Schema schema, Object value) {
        if (value == null) {
            return null;
        }
        var avroSchema = avroData.fromConnectSchema(schema);
        var bytes = new ByteArrayOutputStream();
        try (var out = new DataOutputStream(bytes)) {
            if (!ids.containsKey(avroSchema)) {
                ids.put(avroSchema, register(topic + subjectSuffix, avroSchema));
            }
            out.writeByte(0);
            out.writeInt(ids.get(avroSchema));
            var encoder = EncoderFactory.get().directBinaryEncoder(out, null);
            new GenericDatumWriter<>(avroSchema).write(avroData.fromConnectData(schema, value), encoder);
        } catch (IOException | InterruptedException e) {
            throw new DataException(e);
        }
        return bytes.toByteArray();
    }

    private int register(String subject, org.apache.avro.Schema schema) throws IOException, InterruptedException {
        var json = new ObjectMapper();
        var request = HttpRequest.newBuilder(URI.create(registry + "/subjects/" + subject + "/versions"))
            .version(HttpClient.Version.HTTP_1_1)
            .header("Content-Type", "application/vnd.schemaregistry.v1+json")
            .POST(HttpRequest.BodyPublishers.ofString(json.writeValueAsString(Map.of("schema", schema.toString()))));
        var response = HttpClient.newHttpClient().send(request.build(), HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() != 200) {
            throw new IOException("register a schema for " + subject + ": " + response.body());
        }
        return json.readTree(response.body()).get("id").asInt();
    }

    @Override
    public SchemaAndValue toConnectData(String topic, byte[] value) {
        throw new UnsupportedOperationException("this converter only writes");
    }
}
