//go:build long

package broker

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// user has an HTTP client and a Kafka client of one broker.
type user struct {
	*testing.T
	broker *Broker
	http   *client.Client
	kafka  *kgo.Client
}

func userOf(t *testing.T, b *Broker, options ...kgo.Opt) user {
	t.Helper()
	http, err := client.New(client.Config{URL: b.HTTPURL()})
	check(t, err)
	kafka, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.KafkaAddr()))...)
	check(t, err)
	t.Cleanup(kafka.Close)
	return user{t, b, http, kafka}
}

func (u user) tryConfigure(queue, mode, preset, options string) (api.QueueConfigured, error) {
	return u.http.Configure(u.Context(), api.ConfigureRequest{Queue: queue, Mode: mode, Preset: preset, Options: []byte("{" + options + "}")})
}

func (u user) configure(queue, mode, preset, options string) api.QueueConfigured {
	u.Helper()
	got, err := u.tryConfigure(queue, mode, preset, options)
	check(u.T, err)
	return got
}

func (u user) alter(topic string, op kmsg.IncrementalAlterConfigOp, name, value string) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Op: op, Value: &value}},
	}}
	resp, err := req.RequestWith(u.Context(), u.kafka.SeedBrokers()[0])
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

func (u user) createTopic(name string, partitions int) {
	u.Helper()
	_, err := u.http.CreateTopic(u.Context(), name, api.TopicRequest{Partitions: partitions})
	check(u.T, err)
}

func (u user) lookUp(topic string) {
	u.Helper()
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation, req.Topics = true, []kmsg.MetadataRequestTopic{{Topic: &topic}}
	_, err := req.RequestWith(u.Context(), u.kafka)
	check(u.T, err)
}

func (u user) produce(topic string, keys ...string) {
	u.Helper()
	var records []*kgo.Record
	for _, key := range keys {
		records = append(records, &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte("1")})
	}
	check(u.T, u.kafka.ProduceSync(u.Context(), records...).FirstErr())
}

func (u user) push(queue, partition, key string) queentype.Pushed {
	return u.broker.Engine().Push(u.Context(), []queentype.Message{{Queue: queue, Partition: partition, Key: []byte(key), Value: []byte("1")}})[0]
}

// stored reads a queue from PostgreSQL.
func (u user) stored(name string) queentype.Queue {
	u.Helper()
	got, err := u.broker.Engine().Configure(u.Context(), name, queentype.OptionsPatch{Merge: true, Existing: true, Validate: true})
	check(u.T, err)
	return got.Queue
}

func TestConcurrentOptionChangesRunOneAfterTheOther(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	db, _ := openStore(t, cfg)
	pool := storetest.Pool(t, db)
	users := []user{userOf(t, start(t, cfg)), userOf(t, start(t, cfg))}
	type change func(u user, topic string) error
	configure := func(mode, preset, options string) change {
		return func(u user, topic string) error { _, err := u.tryConfigure(topic, mode, preset, options); return err }
	}
	alter := func(op kmsg.IncrementalAlterConfigOp, name, value string) change {
		return func(u user, topic string) error { return u.alter(topic, op, name, value) }
	}
	const set, add, subtract = kmsg.IncrementalAlterConfigOpSet, kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract
	for name, c := range map[string]struct {
		first, second change
		secondErr     error
		holds         func(o queentype.QueueOptions) bool
	}{
		"replace": {
			configure("merge", "", `"order":"key"`), configure("replace", "", `"retryLimit":7`), nil,
			func(o queentype.QueueOptions) bool { return o.Order == queentype.OrderPartition && o.RetryLimit == 7 },
		},
		"preset": {
			configure("merge", "", `"order":"key","deleteCompleted":true`), configure("merge", "jobs", ""), nil,
			func(o queentype.QueueOptions) bool {
				return o.Order == queentype.OrderKey && o.DeleteCompleted && o.RetryLimit == 24
			},
		},
		"append": {
			alter(set, "cleanup.policy", "compact"), alter(add, "cleanup.policy", "delete"), nil,
			func(o queentype.QueueOptions) bool { return o.CleanupCompact && o.CleanupDelete },
		},
		"subtract": {
			alter(add, "cleanup.policy", "compact"), alter(subtract, "cleanup.policy", "delete"), nil,
			func(o queentype.QueueOptions) bool { return o.CleanupCompact && !o.CleanupDelete },
		},
		"rule": {
			alter(set, "min.compaction.lag.ms", "5000"), alter(set, "max.compaction.lag.ms", "1000"), kerr.InvalidConfig,
			func(o queentype.QueueOptions) bool {
				return o.CompactionLagMinMs == 5000 && o.CompactionLagMaxMs > 5000
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			users[0].createTopic(name, 1)
			// Both requests read the old options, and then wait in turn for this lock.
			tx, err := pool.Begin(t.Context())
			check(t, err)
			defer func() { _ = tx.Rollback(t.Context()) }() // it is still open only after a failure
			_, err = tx.Exec(t.Context(), `SELECT FROM queues WHERE name = $1 FOR NO KEY UPDATE`, name)
			check(t, err)
			var errs [2]error
			var wg sync.WaitGroup
			for i, request := range []change{c.first, c.second} {
				wg.Go(func() { errs[i] = request(users[i], name) })
				poll.Until(t, "the request waits", func() (waits bool) {
					check(t, pool.QueryRow(t.Context(), `SELECT count(*) > $1 FROM pg_stat_activity
						WHERE datname = current_database() AND wait_event_type = 'Lock' AND query LIKE '%queue_configure%'`, i).Scan(&waits))
					return waits
				})
			}
			check(t, tx.Commit(t.Context()))
			wg.Wait()
			if o := users[0].stored(name).Options; errs[0] != nil || !errors.Is(errs[1], c.secondErr) || !c.holds(o) {
				t.Errorf("errors %v, options %+v", errs, o)
			}
		})
	}
}

func TestAPresetKeepsAHistory(t *testing.T) {
	t.Parallel()
	u := userOf(t, start(t, testConfig(t)))
	u.createTopic("topic", 1)
	u.lookUp("written")
	u.produce("written", "k")
	check(t, u.push("orders", "", "k").Err, u.push("compacted", "", "k").Err, u.push("plain", "", "k").Err)
	check(t, u.alter("compacted", kmsg.IncrementalAlterConfigOpAppend, "cleanup.policy", "compact"))
	consume(t, u.broker, "1", kgo.ConsumerGroup("audit")).Close()
	advice := func(name string) string {
		_, err := u.tryConfigure(name, "create", "jobs", "")
		refusal, refused := errors.AsType[*client.Error](err)
		if !refused {
			t.Fatalf("creating %s: %v", name, err)
		}
		return refusal.Warning
	}
	for _, name := range []string{"topic", "written", "orders", "compacted"} {
		if got, want := advice(name), "queue convert "+name+" deleteCompleted=false --preset jobs"; !strings.HasSuffix(got, want) {
			t.Errorf("the advice %q lacks %q", got, want)
		}
		for _, mode := range []string{"merge", "replace"} {
			got := u.configure(name, mode, "jobs", "")
			if o := u.stored(name).Options; o.DeleteCompleted || o.Order != queentype.OrderNone || !strings.Contains(got.Warning, "queue set "+name+" deleteCompleted=true") {
				t.Errorf("%s of %s: deleteCompleted=%t, warning %q", mode, name, o.DeleteCompleted, got.Warning)
			}
		}
		if got := advice(name); got != "" {
			t.Errorf("the advice remains: %s", got)
		}
		for _, options := range []string{`"deleteCompleted":true`, ""} {
			if got := u.configure(name, "replace", "jobs", options); !u.stored(name).Options.DeleteCompleted || strings.Contains(got.Warning, "deleteCompleted") {
				t.Errorf("%s with {%s} does not delete, or warns: %q", name, options, got.Warning)
			}
		}
	}
	u.configure("plain", "merge", "jobs", "")
	if !u.stored("plain").Options.DeleteCompleted {
		t.Error("a plain queue keeps its completed jobs")
	}
}

func TestConfigureAfterALookupCreatesTheQueue(t *testing.T) {
	t.Parallel()
	u := userOf(t, start(t, testConfig(t)))
	for _, mode := range []string{"replace", "merge", "create"} {
		for i, options := range []string{`"leaseTime":9`, `"deleteIdlePartitionsSeconds":3600`, `"order":"key"`, `"dedupSource":"key"`} {
			name := fmt.Sprint(mode, i)
			want := u.configure(name+"-fresh", mode, "jobs", options)
			u.lookUp(name)
			topic := u.stored(name)
			got, err := u.tryConfigure(name, mode, "jobs", options)
			if q := u.stored(name); q.Fixed || q.TopicID != topic.TopicID || q.Partitions != topic.Partitions || !got.Created {
				t.Errorf("%s: created %t, fixed %t, %d partitions", name, got.Created, q.Fixed, q.Partitions)
			}
			if _, again := u.tryConfigure(name, "create", "jobs", ""); !client.HasCode(again, "queue_exists") {
				t.Errorf("%s is created twice: %v", name, again)
			}
			err = cmp.Or(err, u.push(name, "order-17", "k").Err)
			if now := u.configure(name, "merge", "", ""); err != nil || string(now.Options) != string(want.Options) {
				t.Errorf("%s: %v; options %s, want %s", name, err, now.Options, want.Options)
			}
		}
	}

	for name, steps := range map[string][]string{"at-once": {`"order":"key"`}, "later": {`"leaseTime":9`, `"order":"key"`}} {
		u.lookUp(name)
		for _, options := range steps {
			u.configure(name, "merge", "", options)
		}
		u.produce(name, "k")
		if got := u.push(name, "", "k"); got.Offset != 1 {
			t.Errorf("%s: a push does not follow the Kafka record of its key: %+v", name, got)
		}
	}

	u.lookUp("refused")
	if _, err := u.tryConfigure("refused", "merge", "", `"dedupSource":"key","dedupWindowSeconds":0`); err == nil || !u.stored("refused").Fixed {
		t.Errorf("a refused request has converted the topic: %v", err)
	}
}
