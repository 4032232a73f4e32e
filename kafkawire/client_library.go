package kafkawire

// clientLibrary is what the software name in ApiVersions tells about a client.
//
// librdkafka cannot be recognized, because its wrappers choose their own names, such as karafka and ClickHouse. So a
// response that would harm librdkafka goes only to a client that is known to be something else.
type clientLibrary int8

const (
	unnamedLibrary clientLibrary = iota // KafkaJS, kafka-go and aiokafka, and librdkafka before it had transactions
	unknownLibrary                      // may be librdkafka
	javaLibrary
	otherLibrary // known, and not built on librdkafka
)

// library classifies the client by the name that it has sent.
func (c *conn) library() clientLibrary {
	switch text(c.software.Load()) {
	case "":
		return unnamedLibrary
	case "apache-kafka-java":
		return javaLibrary
	case "kgo", "sarama", "kafka-python":
		return otherLibrary
	default:
		return unknownLibrary
	}
}
