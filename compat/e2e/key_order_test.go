//go:build long

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

func TestOrderAndOrderedAreOneSetting(t *testing.T) {
	t.Parallel()
	q := newJobQueue(t)
	for _, c := range []struct{ mode, preset, options, want string }{ // each starts from order=key
		{"", "", `{}`, "{key false}"},
		{"replace", "", `{}`, "{ true}"},
		{"replace", "", `{"ordered":false}`, "{ false}"},
		{"replace", "", `{"ordered":true}`, "{ true}"},
		{"replace", "jobs", `{"order":"partition"}`, "{ true}"},
		{"replace", "", `{"order":"key","ordered":false}`, "{key false}"},
		{"merge", "jobs", `{}`, "{key false}"},
		{"merge", "", `{"ordered":false}`, "{ false}"},
		{"merge", "", `{"order":"none"}`, "{ false}"},
		{"merge", "", `{"order":"key","ordered":true}`, "refused"},
		{"merge", "", `{"ordered":false,"order":"partition"}`, "refused"},
	} {
		q.set(`{"order":"key"}`)
		result, err := q.broker.Configure(q.ctx, api.ConfigureRequest{Queue: q.name, Mode: c.mode, Preset: c.preset, Options: json.RawMessage(c.options)})
		got := "refused"
		if !client.HasCode(err, "invalid_request") {
			var options struct {
				Order   string
				Ordered bool
			}
			q.must(errors.Join(err, json.Unmarshal(result.Options, &options)))
			got = fmt.Sprint(options)
		}
		if got != c.want {
			t.Errorf("%v: got %s", c, got)
		}
	}
	for _, c := range [][2]string{
		{"", ""},
		{"order=key", ""},
		{"order=none", "group_kind_conflict"},
		{"ordered=false", "group_kind_conflict"},
		{"order=partition", "group_kind_conflict"},
		{"order=key&ordered=false", "invalid_request"},
		{"order=keys", "invalid_request"},
	} {
		query, err := url.ParseQuery(c[0])
		q.must(err)
		_, err = q.broker.Pop(q.ctx, q.name, "", query)
		if (err != nil || c[1] != "") && !client.HasCode(err, c[1]) {
			t.Errorf("a pop with %s: %v, want %s", c[0], err, c[1])
		}
	}
}

func TestShareGroupChangesItsOrderOnlyWhenIdle(t *testing.T) {
	t.Parallel()
	harness.On(t, harness.Shared(t), func(ctx context.Context, k *suite.T) {
		g := k.ShareGroup(k.Topic(1), "queen.order=key")
		g.Write(1)
		g.Join().Expect("0x1")
		change := suite.Alteration(kmsg.ConfigResourceTypeGroupConfig, g.Name, suite.Change{Name: "queen.order", Op: suite.OpDelete})
		k.WantCode("a change beside a locked record", k.Control().Alter(1, false, change)[g.Name], kerr.InvalidConfig.Code)
		harness.Call(ctx, t, harness.Shared(t), http.MethodPost, "/api/v1/consumer-groups/"+g.Name+"/queues/"+g.Topic.Name+"/seek", map[string]bool{"toEnd": true}, nil, http.StatusOK)
		k.WantCode("a change after a seek", k.Control().Alter(1, false, change)[g.Name], 0)
	})
}

// keySequences checks that each key's values are completed as 1, 2, 3 and so on. The latest may repeat.
type keySequences struct {
	t *testing.T

	mu        sync.Mutex
	latest    map[string]int
	completed int
}

// run reports whether the job succeeds. A tenth of the first attempts fail.
func (s *keySequences) run(key, value []byte, attempt int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, _ := strconv.Atoi(string(value))
	step := n - s.latest[string(key)]
	if step != 0 && step != 1 {
		s.t.Errorf("key %s got %d after %d", key, n, n-step)
	}
	if attempt == 1 && rand.IntN(10) == 0 {
		return false
	}
	s.latest[string(key)], s.completed = n, s.completed+step
	return true
}

func (s *keySequences) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.completed
}

func TestWorkersAndShareConsumersKeepTheOrderOfKeys(t *testing.T) {
	t.Parallel()
	const records = 600
	q, seeds := newJobQueue(t), kgo.SeedBrokers(harness.Shared(t).Kafka)
	topic := q.name + "-topic"
	_, err := q.broker.CreateTopic(q.ctx, topic, api.TopicRequest{Partitions: 3})
	q.must(err)
	_, err = q.broker.AlterGroupConfigs(q.ctx, topic, map[string]*string{"queen.order": new("key"), "share.auto.offset.reset": new("earliest")})
	q.must(err)
	producer, err := kgo.NewClient(seeds, kgo.DefaultProduceTopic(topic))
	q.must(err)
	defer producer.Close()
	var batch []*kgo.Record
	var values [40]int
	for range records {
		key := rand.IntN(len(values))
		values[key]++
		batch = append(batch, kgo.KeyStringRecord(fmt.Sprint(key), fmt.Sprint(values[key])))
	}
	q.must(producer.ProduceSync(q.ctx, batch...).FirstErr())

	overHTTP, overKafka := &keySequences{t: t, latest: map[string]int{}}, &keySequences{t: t, latest: map[string]int{}}
	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, stop := context.WithCancel(q.ctx)
	defer stop()
	for range 3 {
		worker, err := client.NewWorker(client.WorkerConfig{URLs: []string{q.url}, Queue: topic, Order: "key", Concurrency: 8}, func(_ context.Context, j *client.Job) error {
			succeeded := overHTTP.run(j.Key, j.Payload, j.Attempt)
			if !succeeded {
				return client.Snooze(0)
			}
			return nil
		})
		q.must(err)
		clients.Go(func() {
			if err := worker.Run(ctx); err != nil {
				t.Error(err)
			}
		})
		consumer, err := kgo.NewClient(seeds, kgo.ShareGroup(topic), kgo.ConsumeTopics(topic))
		q.must(err)
		clients.Go(func() {
			defer consumer.Close()
			for ctx.Err() == nil {
				for r := range consumer.PollFetches(ctx).RecordsAll() {
					r.Ack(map[bool]kgo.AckStatus{true: kgo.AckAccept, false: kgo.AckRelease}[overKafka.run(r.Key, r.Value, int(r.DeliveryCount()))])
				}
			}
		})
	}
	poll.Until(t, "both groups complete all records", func() bool { return t.Failed() || overHTTP.count() == records && overKafka.count() == records })
}
