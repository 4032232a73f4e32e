//go:build clients

package migrate

import (
	"context"
	"sync"
	"testing"
	"time"

	"queenmq/compat/internal/harness"
	"queenmq/compat/kafkanode"
	"queenmq/compat/testkit/poll"
)

func TestMain(m *testing.M) { harness.RunTests(m) }

// nodeConfig describes a node that starts quickly and cleans at once. Its retention is not
// Queen's default, so a copy that ignores broker defaults has other configs.
func nodeConfig() kafkanode.Config {
	return kafkanode.Config{
		Java: []string{"-XX:TieredStopAtLevel=1"}, StopTimeout: waitMax,
		Properties: map[string]string{
			"log.cleaner.backoff.ms": "200", "log.retention.check.interval.ms": "500", "log.initial.task.delay.ms": "0",
			"log.retention.hours": "100", "auto.create.topics.enable": "false",
		},
	}
}

var sharedNode = sync.OnceValues(func() (*kafkanode.Node, error) {
	n, err := kafkanode.Start(context.Background(), nodeConfig())
	if err == nil {
		harness.AfterTests(n.Stop)
	}
	return n, err
})

// startNode runs a Kafka node until the test ends.
func startNode(t *testing.T, cfg kafkanode.Config) *kafkanode.Node {
	t.Helper()
	n, err := kafkanode.Start(t.Context(), cfg)
	check(t, err)
	t.Cleanup(func() { check(t, n.Stop()) })
	return n
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// waitMax limits each wait. It allows for several JVMs on a busy machine.
const waitMax = 5 * time.Minute

const slow = poll.Within(waitMax)
