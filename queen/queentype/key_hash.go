package queentype

import (
	"fmt"
	"time"

	"queenmq/store"
)

// keyHashSettings has the settings of the common clients for each hash that a topic can state.
var keyHashSettings = map[string]string{
	KeyHashMurmur2: "partitioner=murmur2_random in librdkafka, Producer.Partitioner = sarama.NewMurmur2Partitioner in Sarama, " +
		"Balancer: kafka.Murmur2Balancer{} in kafka-go, createPartitioner: Partitioners.DefaultPartitioner in KafkaJS, or the default partitioner in Java and franz-go",
	KeyHashCRC32: "partitioner=consistent_random in librdkafka, or Balancer: kafka.CRC32Balancer{} in kafka-go",
	KeyHashFNV1a: "Producer.Partitioner = sarama.NewHashPartitioner in Sarama, Balancer: &kafka.Hash{} in kafka-go, or partitioner=fnv1a_random in librdkafka",
}

// KeyHashSettings returns the client settings that select a hash, or "" if a topic cannot state that hash.
func KeyHashSettings(hash string) string { return keyHashSettings[hash] }

// ExplainKeyDisagreement returns the texts for a topic whose writers disagree on the partition of a key.
func ExplainKeyDisagreement(d *store.KeyDisagreement) (problem, fix string) {
	stray, hash := d.Placement.Stray, KeyHashMurmur2
	if hashes := d.Placement.Hashes; len(hashes) > 0 && KeyHashSettings(hashes[0]) != "" {
		hash = hashes[0]
	}
	how := "in partitions that " + stray.Against + " would not choose"
	if stray.Hash != "" {
		how = "by " + stray.Hash + ", and other writers by " + stray.Against
	}
	problem = fmt.Sprintf("writers of %q disagree on the partition of a key: %s placed keys %s, last seen on %s. "+
		"The messages of a key can then be read out of order, and a sink or compaction can keep an old value",
		d.Queue, stray.Writer, how, time.Unix(stray.At, 0).UTC().Format(time.DateOnly))
	fix = fmt.Sprintf("name no partition for a message with a key, and make every producer use %s (%s). Once they all do, make the topic refuse other writers: %s",
		hash, KeyHashSettings(hash), SetOptionsCommand(d.Queue, "keyHash="+hash))
	return problem, fix
}
