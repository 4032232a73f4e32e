package main

import (
	"fmt"
	"strings"

	"queenmq/cmd/queen/internal/command"
)

// declaredFlags name the topics and queues that exist before the ready line.
type declaredFlags struct {
	Topic []string `env:"QUEEN_TOPIC" placeholder:"NAME[:PARTITIONS]" help:"Create this Kafka topic at the start, unless it exists. Can be repeated. The configuration file can also declare queues and options."`

	topics, queues command.Declarations
}

// Declare implements command.Declarer.
func (f *declaredFlags) Declare(topics, queues command.Declarations) {
	f.topics, f.queues = topics, queues
}

// addTopics adds --topic to the topics of the file. Its partition count overrides the file's.
func (f *declaredFlags) addTopics() error {
	if f.topics == nil {
		f.topics = command.Declarations{}
	}
	seen := map[string]string{}
	for _, entry := range f.Topic {
		name, partitions, counted := strings.Cut(entry, ":")
		name, partitions = strings.TrimSpace(name), strings.TrimSpace(partitions)
		if name != "" && !counted && strings.Trim(name, "0123456789") == "" {
			return fmt.Errorf("--topic has the number %.20s alone; write NAME:PARTITIONS, such as orders:6", name)
		}
		if earlier, repeated := seen[name]; repeated && earlier != partitions {
			return fmt.Errorf("--topic names %.80q twice; remove one", name)
		}
		seen[name] = partitions
		if f.topics[name] == nil {
			f.topics[name] = map[string]any{}
		}
		if counted {
			f.topics[name]["partitions"] = partitions
		}
	}
	return nil
}
