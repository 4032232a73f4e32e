//go:build clients

package clients

import (
	"os/exec"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/clientinstall"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

// confluent-kafka 2.3.0 ends with a segmentation fault if a replica is not among the brokers.
func TestReplicasAreBrokersForOldAndNewClients(t *testing.T) {
	dir := broker.TempDataDir(t)
	binary, err := broker.Build(t.Context(), t.TempDir())
	mustSucceed(t, err)
	start := func(cfg broker.Config) *broker.Process {
		cfg.Binary = binary
		p, err := broker.Start(t.Context(), cfg)
		mustSucceed(t, err)
		t.Cleanup(func() { mustSucceed(t, p.Kill()) })
		return p
	}
	first := start(broker.Config{DataDir: dir})
	client, err := kgo.NewClient(kgo.SeedBrokers(first.Kafka))
	mustSucceed(t, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	_, err = admin.CreateTopic(t.Context(), 4, 3, nil, "replicated")
	mustSucceed(t, err)

	describe := func(when string) {
		t.Helper()
		for _, requirements := range []string{"../clientfaults/programs/librdkafka-2.3/requirements.txt", "confluent-python/requirements.txt"} {
			python, err := clientinstall.Python(t.Context(), requirements)
			mustSucceed(t, err)
			cmd := exec.CommandContext(harness.Within(t, harness.CaseMax), python, "confluent-python/describe.py", first.Kafka)
			cmd.Stderr = t.Output()
			if out, err := cmd.Output(); err != nil || string(out) != "3\n" {
				t.Errorf("%s, with %s: %v, replica lists of the sizes %q, want 3", when, requirements, err, out)
			}
		}
		// franz-go sends this request to each replica.
		dirs, err := admin.DescribeAllLogDirs(t.Context(), kadm.TopicsSet{"replicated": {0: {}, 1: {}, 2: {}, 3: {}}})
		if err != nil || len(dirs) == 0 {
			t.Errorf("%s: log directories %v, %v", when, dirs, err)
		}
	}
	describe("on one broker")

	postgres, err := broker.Postgres(dir)
	mustSucceed(t, err)
	second := start(broker.Config{DataDir: broker.TempDataDir(t), DatabaseURL: postgres.URL()})
	poll.Until(t, "the second broker is listed", func() bool { return brokersListed(t, client) == 2 })
	describe("on two brokers")

	mustSucceed(t, second.Kill())
	poll.Until(t, "the second broker is gone", func() bool { return brokersListed(t, client) == 1 })
	describe("while a broker is down")
}

func brokersListed(t *testing.T, client *kgo.Client) int {
	t.Helper()
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), client)
	mustSucceed(t, err)
	return len(metadata.Brokers)
}
