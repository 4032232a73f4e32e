//go:build long

package queentest_test

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"queenmq/queen"
	"queenmq/queen/broker"
	"queenmq/queen/queentest"
	"queenmq/queen/queentype"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestBrokersAreSeparateAndEndWithTheirTests(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("TMPDIR", t.TempDir()) // under root, PostgreSQL's user cannot enter it
	var sockets [3]string
	t.Run("side by side", func(t *testing.T) {
		for i := range sockets {
			t.Run("", func(t *testing.T) {
				t.Parallel()
				b := queentest.Start(t, queentest.Topic("orders", 6), func(cfg *broker.Config) {
					cfg.Queues["mail"] = map[string]any{"preset": "jobs", "retryLimit": 5}
				})
				registry, err := sr.NewClient(sr.URLs(b.RegistryURL()))
				must(t, err)
				if id, err := registry.RegisterSchema(t.Context(), "orders-key", sr.Schema{Schema: `"string"`}, -1, -1); id != 1 {
					t.Errorf("the first schema has the id %d: %v", id, err)
				}
				found, err := b.Engine().Queues(t.Context(), []queen.QueueRef{{Name: "orders"}, {Name: "mail"}})
				must(t, err)
				if mail := found[1].Queue.Options; found[0].Queue.Partitions != 6 || mail.Order != "none" || mail.RetryLimit != 5 {
					t.Errorf("declared queues: %+v", found)
				}
				conn, err := pgx.Connect(t.Context(), b.DatabaseURL)
				must(t, err)
				defer conn.Close(t.Context())
				sockets[i] = conn.Config().Host
				_, err = conn.Exec(t.Context(), `CREATE TABLE queues (); SELECT queen.push('orders', '7')`)
				must(t, err)
				consumer, err := kgo.NewClient(kgo.SeedBrokers(b.KafkaAddr()), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"))
				must(t, err)
				defer consumer.Close()
				if got := consumer.PollFetches(t.Context()).Records(); len(got) != 1 || got[0].Offset != 0 || string(got[0].Value) != "7" {
					t.Errorf("consumed %v", got)
				}
				createWithDefaults(t, b.Engine())
			})
		}
	})
	for _, socket := range sockets {
		if _, err := os.Stat(strings.TrimSuffix(socket, "/run")); socket == "" || !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the directory of %q is left: %v", socket, err)
		}
	}
}

func createWithDefaults(t *testing.T, e *queen.Engine) {
	t.Helper()
	q, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "plain", Partitions: 2})
	if err != nil || q.Options.RetentionMs != queentype.TopicRetentionMs {
		t.Errorf("with zero options: %+v, %v", q, err)
	}
	_, err = e.CreateQueue(t.Context(), queentype.NewQueue{Name: "partial", Partitions: 2, Options: queentype.QueueOptions{RetryLimit: 3}})
	if !errors.Is(err, queentype.ErrInvalidConfig) || !strings.Contains(err.Error(), "TopicOptions") {
		t.Errorf("with some options: %v", err)
	}
}
