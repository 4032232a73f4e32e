//go:build long

package storage_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func retentionDefault(ms int64) map[string]*queentype.TopicDefault {
	builtin := queentype.TopicRetentionMs
	return map[string]*queentype.TopicDefault{"retention.ms": {
		Value: fmt.Sprint(ms), Options: queentype.OptionsPatch{RetentionMs: &ms}, Builtin: queentype.OptionsPatch{RetentionMs: &builtin},
	}}
}

func TestTopicDefaultsLeaveOverridesAndHTTPQueuesAlone(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	setDefaults := func(changes map[string]*queentype.TopicDefault) {
		t.Helper()
		if err := e.SetTopicDefaults(t.Context(), changes); err != nil {
			t.Fatal(err)
		}
	}
	configure := func(name string, ms int64, configs map[string]*string) {
		t.Helper()
		if _, err := e.Configure(t.Context(), name, queentype.OptionsPatch{Merge: true, RetentionMs: &ms, Configs: configs}); err != nil {
			t.Fatal(err)
		}
	}
	wantRetention := func(want map[string]int64) {
		t.Helper()
		for name, ms := range want {
			if got, err := e.Queues(t.Context(), []queentype.QueueRef{{Name: name}}); err != nil || got[0].Queue.Options.RetentionMs != ms {
				t.Errorf("%s: %+v, %v; want retention %d", name, got, err, ms)
			}
		}
	}
	const week = queentype.TopicRetentionMs
	weekText := fmt.Sprint(week)
	for _, name := range []string{"inherits", "kafka-override", "http-override"} {
		enginetest.CreateTopic(t, e, name, 1)
	}
	configure("kafka-override", week, map[string]*string{"retention.ms": &weekText})
	configure("http-override", week, nil)
	configure("http-queue", week, nil)
	unnamed := queentype.TopicOptions()
	unnamed.RetentionMs = -1
	if _, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "unnamed-override", Partitions: 1, Options: unnamed}); err != nil {
		t.Fatal(err)
	}

	setDefaults(retentionDefault(-1))
	enginetest.CreateTopic(t, e, "new", 1)
	wantRetention(map[string]int64{"inherits": -1, "new": -1, "kafka-override": week, "http-override": week, "http-queue": week})
	setDefaults(retentionDefault(5000))
	configure("kafka-override", week, map[string]*string{"retention.ms": nil})
	wantRetention(map[string]int64{"inherits": 5000, "new": 5000, "kafka-override": 5000, "unnamed-override": -1})
	configure("http-override", 5000, nil)
	setDefaults(map[string]*queentype.TopicDefault{"retention.ms": nil})
	wantRetention(map[string]int64{"inherits": week, "kafka-override": week, "http-override": 5000, "unnamed-override": -1})
}

func TestTopicCreatedDuringAChangeOfDefaultsInheritsIt(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	const rounds = 20
	for i := range rounds {
		var wg sync.WaitGroup
		wg.Go(func() {
			if err := e.SetTopicDefaults(t.Context(), retentionDefault(int64(i+1))); err != nil {
				t.Error(err)
			}
		})
		enginetest.CreateTopic(t, e, fmt.Sprint("t", i), 1)
		wg.Wait()
	}
	all, err := e.AllQueues(t.Context())
	if err != nil || len(all) != rounds {
		t.Fatalf("%d queues, %v", len(all), err)
	}
	for _, q := range all {
		if q.Options.RetentionMs != rounds {
			t.Errorf("%s has retention %d, want %d", q.Name, q.Options.RetentionMs, rounds)
		}
	}
}

func TestPartitionZeroOfAnEmptyQueueIsCreatedOnFirstUse(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	var deleted queentype.Queue
	for _, name := range []string{"q", "deleted"} {
		c, err := e.Configure(t.Context(), name, queentype.OptionsPatch{})
		if err != nil {
			t.Fatal(err)
		}
		deleted = c.Queue
	}
	enginetest.AppendBatch(t, e, enginetest.At("q", 0), enginetest.KafkaBatch(t, 2))
	if got := enginetest.FetchAll(t, e, "q", queentype.DefaultPartition); len(got) != 2 {
		t.Errorf("%d messages in the default partition, want 2", len(got))
	}
	if _, err := e.Producers(t.Context(), enginetest.At("q", 1)); !errors.Is(err, queentype.ErrUnknownPartition) {
		t.Errorf("partition 1: %v, want ErrUnknownPartition", err)
	}
	if _, err := e.DeleteQueue(t.Context(), queentype.QueueRef{Name: deleted.Name}); err != nil {
		t.Fatal(err)
	}
	if err := db.EnsureFirstPartition(t.Context(), deleted.ID, queentype.DefaultPartition); err != nil {
		t.Fatal(err)
	}
	if all, err := e.AllQueues(t.Context()); err != nil || len(all) != 1 {
		t.Errorf("the deleted queue came back: %+v, %v", all, err)
	}
}
