package catalog

import (
	"fmt"
	"strings"
	"time"

	"queenmq/queen/queentype"
)

// KeyDependents says which features of a queue need each key to stay in one partition.
type KeyDependents struct{ Order, Deduplication, Compaction bool }

// Any reports whether the queue has such a feature.
func (d KeyDependents) Any() bool { return d != KeyDependents{} }

// effects describes what happens to a key in two partitions.
func (d KeyDependents) effects() string {
	var effects []string
	if d.Order {
		effects = append(effects, "its messages can run at once and out of order")
	}
	if d.Deduplication {
		effects = append(effects, "it can be stored twice")
	}
	if d.Compaction {
		effects = append(effects, "compaction keeps a value in each")
	}
	return "When a key is in two partitions, " + strings.Join(effects, ", and ")
}

// GrowthWarning says what adding partitions does to a topic, and what to do. It is empty if nothing depends on the key.
func (d KeyDependents) GrowthWarning(topic string) string {
	if !d.Any() {
		return ""
	}
	text := fmt.Sprintf("adding partitions to %q moves keys to other partitions. %s", topic, d.effects())
	if d.Order {
		text += ". To keep the order, stop the writers until the groups have finished the earlier messages"
	}
	if d.Compaction {
		text += ". To remove an old value, write a tombstone to the key's old partition"
	}
	if d.Deduplication {
		text += ". Pushes stay deduplicated, but a Kafka producer can repeat a key from before the change. To deduplicate later records across partitions, run: " +
			queentype.SetOptionsCommand(topic, "dedupScope=queue")
	}
	return text
}

// storedWarning is an element of key_samples.warnings. Its texts quote all names.
type storedWarning struct {
	Writer  KeyWriter `json:"writer"`
	Problem string    `json:"problem"`
	Fix     string    `json:"fix"`
	Until   time.Time `json:"until"`
}

// warnings judges the sample of a queue. The result is never nil.
func (s *sample) warnings(queue string, d KeyDependents) []storedWarning {
	all := []storedWarning{}
	for _, found := range s.judge(d) {
		w := found.writer
		seen, detail := w.lastSeen(), "one key gets several partitions from "+w.describe()
		switch {
		case found.other != nil:
			seen, detail = min(seen, found.other.lastSeen()), w.describe()+", against "+found.other.describe()
		case w.mixed:
			detail = w.describe() + ", against other clients of that name with murmur2"
		}
		all = append(all, storedWarning{
			Writer: w.KeyWriter, Fix: s.fix(w), Until: time.Unix(seen, 0).Add(sampleLifetime).UTC(),
			Problem: fmt.Sprintf("writers of %q disagree on the partition of a key: %s. %s", queue, detail, d.effects()),
		})
	}
	return all
}

func (w *profile) lastSeen() int64 { return w.Keys[len(w.Keys)-1].At }

// partitioner returns the name and setting of the writer's partitioner, if it was recognized.
func (w *profile) partitioner() (name, setting string) {
	for i, p := range partitioners {
		if w.uses&(1<<i) != 0 {
			return p.name, p.setting
		}
	}
	return "", ""
}

func (w *profile) describe() string {
	text := fmt.Sprintf("Kafka client %q", w.ClientID)
	switch {
	case w.KeyWriter == RoutedPushes:
		text = "pushes from HTTP, SQL or timers"
	case w.KeyWriter == NamedPushes:
		text = "pushes that name a partition"
	case w.Software != "":
		text += fmt.Sprintf(" (%q)", w.Software)
	}
	if name, _ := w.partitioner(); name != "" {
		text += " with " + name
	}
	return text
}

func (s *sample) fix(w *profile) string {
	_, setting := w.partitioner()
	switch software := strings.ToLower(w.Software); {
	case s.Count == 0:
		return "name the same partition for a key in every write, or use a topic, which has a fixed number of partitions"
	case w.KeyWriter == NamedPushes:
		return "omit the partition in pushes that have a key"
	case software == "apache-kafka-java":
		return "remove partitioner.class and partitioner.ignore.keys from that client, and name no partition in its records"
	case strings.Contains(software, "rdkafka") || strings.HasPrefix(software, "confluent-kafka-"):
		setting = librdkafkaSetting + " in that client"
	case software == "sarama":
		setting = saramaSetting + " in that client"
	case setting == "":
		setting = "that client's partitioner to Java's murmur2, such as " + kafkaGoSetting + " in kafka-go"
	}
	if w.uses == 0 {
		setting += ", and name no partition in its records"
	}
	return "set " + setting
}
