//go:build long

package write_test

import (
	"errors"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// lookUp creates a topic as a Metadata request does, and has other cache it.
func (e unpolled) lookUp(name string, other unpolled) queentype.Queue {
	e.T.Helper()
	return e.lookUpWith(name, 2, other)
}

func (e unpolled) lookUpWith(name string, partitions int, other unpolled) queentype.Queue {
	e.T.Helper()
	e.Must(enginetest.ErrorOf(e.CreateQueue(e.T.Context(), queentype.NewQueue{Name: name, Partitions: partitions, Options: queentype.TopicOptions(), AutoCreated: true})))
	return enginetest.LookUpQueue(e.T, other.Broker, name).Queue
}

func TestPushWithAPartitionNameTurnsAnUnusedTopicIntoAQueue(t *testing.T) {
	t.Parallel()
	a, b := openUnpolled(t)
	a.Must(a.SetTopicDefaults(t.Context(), map[string]*queentype.TopicDefault{"retention.ms": { // a default does not configure the topic
		Value: "60000", Options: queentype.OptionsPatch{RetentionMs: new(int64(60000))}, Builtin: queentype.OptionsPatch{RetentionMs: new(queentype.TopicOptions().RetentionMs)},
	}}))
	for name, write := range writePaths {
		topic := a.lookUp(name, b)
		msgs := []queentype.Message{enginetest.Msg(name, "order-17", "created", "1"), enginetest.Msg(name, "", "other", "1")}
		write(a, msgs)
		write(b, msgs[1:]) // b still routes as for a topic
		write(b, append(msgs, enginetest.Msg(name, "order-18", "created", "1")))
		a.wantStored(name, 3)
		b.Must(b.Catalog.ReloadNamed(t.Context(), name))
		q := enginetest.LookUpQueue(t, b.Broker, name).Queue
		a.Want([]any{q.Fixed, q.TopicID, q.Partitions}, []any{false, topic.TopicID, 5})
		a.Want(q.Options, queentype.DefaultOptions())
	}
	a.Want(a.Count("outbox_failed"), 0)

	a.lookUp("mixed", b) // the first message must not use the topic up
	writePaths["push"](a, []queentype.Message{enginetest.Msg("mixed", "", "1", "1"), enginetest.Msg("mixed", "order-17", "2", "1")})
	a.wantStored("mixed", 2)

	a.lookUp("scheduled", b)
	a.Exec(`SELECT schedule('scheduled', 'k', '1'::json, now(), partition_name => 'order-17')`)
	enginetest.UntilStored(t, a.Broker, "scheduled", "order-17", 1)

	a.lookUp("keyed", b) // its hash no longer applies once it is a queue
	a.Must(enginetest.ErrorOf(a.Configure(t.Context(), "keyed", queentype.OptionsPatch{Merge: true, Order: new(queentype.OrderKey)})))
	a.Exec(`SELECT push('keyed', '1', partition_name => 'order-17', key => 'k')`)
	enginetest.UntilStored(t, a.Broker, "keyed", "order-17", 1)
}

func TestTopicThatWasWrittenOrConfiguredKeepsItsPartitions(t *testing.T) {
	t.Parallel()
	a, b := openUnpolled(t)
	configure := func(p queentype.OptionsPatch) func(string) {
		p.Merge, p.Existing = true, true // as from a Kafka client
		return func(name string) { a.Must(enginetest.ErrorOf(a.Configure(t.Context(), name, p))) }
	}
	for name, use := range map[string]func(name string){
		"produced":  func(name string) { enginetest.AppendPairs(t, a.Broker, name, enginetest.KeyValue("k", "v")) },
		"by number": func(name string) { writePaths["push"](a, []queentype.Message{enginetest.Msg(name, "1", "", "1")}) },
		"grown":     func(name string) { a.grow(name, 3) },
		"retention": configure(queentype.OptionsPatch{RetentionMs: new(queentype.TopicOptions().RetentionMs)}),
		"lease":     configure(queentype.OptionsPatch{LeaseSeconds: new(5)}),
		"explicit": func(name string) {
			a.Must(enginetest.ErrorOf(a.DeleteQueue(t.Context(), queentype.QueueRef{Name: name})))
			a.Must(enginetest.ErrorOf(a.CreateQueue(t.Context(), queentype.NewQueue{Name: name, Partitions: 2, Options: queentype.TopicOptions()})))
		},
	} {
		a.lookUp(name, b)
		use(name)
		got := b.Push(t.Context(), []queentype.Message{enginetest.Msg(name, "order-17", "", "1")})[0]
		if !errors.Is(got.Err, queentype.ErrUnknownPartition) || !enginetest.LookUpQueue(t, b.Broker, name).Queue.Fixed {
			t.Errorf("%s: %+v, want an unknown partition of a topic", name, got)
		}
	}
}

func TestConversionWaitsForAnAppendInFlight(t *testing.T) {
	t.Parallel()
	t.Run("push", func(t *testing.T) { convertBesideAnAppend(t, false) })
	t.Run("configure", func(t *testing.T) { convertBesideAnAppend(t, true) })
}

func convertBesideAnAppend(t *testing.T, configure bool) {
	t.Parallel()
	a, b := openUnpolled(t)
	a.lookUpWith("t", 1, b)
	tx, err := storetest.Pool(t, a.DB).Begin(t.Context())
	a.Must(err)
	defer func() { _ = tx.Rollback(t.Context()) }() // it is still open only after a failure
	a.Must(enginetest.ErrorOf(tx.Exec(t.Context(), `
		INSERT INTO log_txns SELECT p.id, 0, 0, clock_timestamp(), 0, 0, 0, '{}'
		  FROM (SELECT id FROM log_partitions WHERE name = '0' FOR NO KEY UPDATE) p`)))
	pushed := make(chan queentype.Pushed, 1)
	go func() {
		if configure {
			if got, err := b.Configure(t.Context(), "t", queentype.OptionsPatch{Merge: true}); err != nil || got.Created {
				t.Errorf("configure: %+v, %v", got, err)
			}
		}
		pushed <- b.Push(t.Context(), []queentype.Message{enginetest.Msg("t", "order-17", "", "1")})[0]
	}()
	poll.Until(t, "the push waits or has ended", func() bool {
		return len(pushed) > 0 || a.Count(`pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`) > 0
	})
	a.Must(tx.Commit(t.Context()))
	a.Want(errors.Is((<-pushed).Err, queentype.ErrUnknownPartition), true)
}

func TestPushAtAStaleBrokerSeesThatConfigureHasConvertedTheTopic(t *testing.T) {
	t.Parallel()
	a, b := openUnpolled(t)
	a.lookUpWith("t", 1, b)
	a.Must(enginetest.ErrorOf(a.Configure(t.Context(), "t", queentype.OptionsPatch{DedupWindowSeconds: new(0)}))) // SQL would notice a new window
	a.Want(b.Push(t.Context(), []queentype.Message{enginetest.Msg("t", "", "", "1")})[0].Partition, queentype.DefaultPartition)
}

func TestConfiguredTopicWaitsForAPartitionNameWhereKeysWouldSplit(t *testing.T) {
	t.Parallel()
	a, b := openUnpolled(t)
	waits := func(name string, partitions int) {
		a.lookUpWith(name, partitions, b)
		got, err := a.Configure(t.Context(), name, queentype.OptionsPatch{LeaseSeconds: new(9)})
		a.Must(err, b.Push(t.Context(), []queentype.Message{enginetest.Msg(name, "order-17", "", "1")})[0].Err)
		now := enginetest.LookUpQueue(t, b.Broker, name).Queue
		a.Want([]any{got.Queue.Fixed, now.Fixed, now.Options.LeaseSeconds}, "[true false 9]")
	}
	waits("several", 2)
}
