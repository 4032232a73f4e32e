package admin

import (
	"context"
	"fmt"
	"strings"

	"queenmq/queen/queentype"
)

// ValidTopicName reports whether name is a valid Kafka topic name. Queues with other names
// are available only over HTTP.
func ValidTopicName(name string) bool {
	if name == "" || len(name) > queentype.NameBytesMax || name == "." || name == ".." {
		return false
	}
	for i := range len(name) {
		switch b := name[i]; {
		case 'a' <= b && b <= 'z', 'A' <= b && b <= 'Z', '0' <= b && b <= '9', b == '.', b == '_', b == '-':
		default:
			return false
		}
	}
	return true
}

func checkTopicName(name string) error {
	if ValidTopicName(name) {
		return nil
	}
	return fmt.Errorf("%w: %.255q is not a Kafka topic name; use 1 to %d letters, digits, '.', '_' and '-', but not '.' or '..'",
		queentype.ErrInvalidName, name, queentype.NameBytesMax)
}

// TopicNames caches the names of topics for [Caller.CreateQueue]. The zero value is ready for use.
type TopicNames struct {
	byMetricName map[string]string
}

// add rejects a name that differs from another only in '.' and '_', as Kafka does because their
// metric names would collide.
func (t *TopicNames) add(ctx context.Context, engine Engine, name string) error {
	if !strings.ContainsAny(name, "._") {
		return nil
	}
	if t.byMetricName == nil {
		queues, err := engine.AllQueues(ctx)
		if err != nil {
			return err
		}
		t.byMetricName = make(map[string]string)
		for _, q := range queues {
			if ValidTopicName(q.Name) {
				t.byMetricName[metricName(q.Name)] = q.Name
			}
		}
	}
	if other, ok := t.byMetricName[metricName(name)]; ok && other != name {
		return fmt.Errorf("%w: topic %q collides with existing topic %q", queentype.ErrInvalidName, name, other)
	}
	t.byMetricName[metricName(name)] = name
	return nil
}

func metricName(name string) string { return strings.ReplaceAll(name, ".", "_") }
