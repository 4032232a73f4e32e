//go:build long

package write_test

import (
	"fmt"
	"strconv"
	"sync"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// unpolled is a broker that does not notice catalog changes by itself.
type unpolled struct{ enginetest.StoredLog }

func openUnpolled(t *testing.T) (a, b unpolled) {
	t.Helper()
	db := storetest.Isolated(t)
	a, b = unpolled{enginetest.OpenStoredLog(t, db)}, unpolled{enginetest.OpenStoredLog(t, storetest.Open(t, db))}
	a.StartTasks("outbox", "timers")
	b.StartTasks("outbox", "timers")
	return a, b
}

// topic creates a topic with two partitions and a dedup window.
func (e unpolled) topic(name string) {
	e.T.Helper()
	e.Must(enginetest.ErrorOf(e.CreateQueue(e.T.Context(), queentype.NewQueue{Name: name, Partitions: 2, Options: queentype.DefaultOptions()})))
}

func (e unpolled) grow(name string, count int) {
	e.T.Helper()
	e.Must(enginetest.ErrorOf(e.AddPartitions(e.T.Context(), name, count, false)))
}

func (e unpolled) wantStored(queue string, want int) {
	e.T.Helper()
	got := e.Count(`log_segments s JOIN log_partitions p ON p.id = s.partition_id JOIN queues q ON q.id = p.queue_id,
		generate_series(1, s.records) WHERE q.name = '` + queue + `'`)
	if got != want {
		e.T.Errorf("%s holds %d messages, want %d", queue, got, want)
	}
}

// numbered returns n messages with ids. Every second one has a key.
func numbered(queue string, n int) []queentype.Message {
	msgs := make([]queentype.Message, n)
	for i := range msgs {
		msgs[i] = enginetest.Msg(queue, "", "id-"+strconv.Itoa(i), "1")
		if i%2 == 0 {
			msgs[i].Key = []byte("key-" + strconv.Itoa(i))
		}
	}
	return msgs
}

// writePaths store messages and wait until they are in the log.
var writePaths = map[string]func(unpolled, []queentype.Message){
	"push": func(e unpolled, msgs []queentype.Message) {
		for _, p := range e.Push(e.T.Context(), msgs) {
			if p.Err != nil {
				e.T.Error(p.Err)
			}
		}
	},
	"transaction": func(e unpolled, msgs []queentype.Message) {
		for _, m := range msgs {
			if got := enginetest.Transact(e.T, e.Broker, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(m)}}); got.Reason != queentype.RollbackDuplicate {
				e.Must(got.Err)
			}
		}
	},
	"timer": func(e unpolled, msgs []queentype.Message) {
		var ops []queentype.TimerOp
		for i, m := range msgs {
			ops = append(ops, queentype.TimerOp{Queue: m.Queue, Partition: m.Partition, Key: strconv.Itoa(i), ID: m.ID, Payload: m.Value})
		}
		enginetest.Schedule(e.T, e.Broker, ops...)
		enginetest.UntilFired(e.T, e.Broker, msgs[0].Queue)
	},
	"outbox": func(e unpolled, msgs []queentype.Message) {
		for _, m := range msgs {
			e.Exec(`SELECT push($1, '1'::jsonb, transaction_id => NULLIF($2, ''), key => NULLIF($3, ''), partition_name => NULLIF($4, ''))`,
				m.Queue, string(m.ID), string(m.Key), m.Partition)
		}
		poll.Until(e.T, "the outbox is empty", func() bool { return e.Count("outbox_pending") == 0 })
	},
}

func TestRetriesAreDuplicatesAfterATopicGrows(t *testing.T) {
	t.Parallel()
	a, b := openUnpolled(t)
	for name, write := range writePaths {
		a.topic(name)
		write(b, numbered(name, 8))
		a.grow(name, 3)
		write(a, numbered(name, 16))
		write(b, numbered(name, 16)) // b still counts two partitions
		b.grow(name, 7)
		write(a, numbered(name, 24))
		write(b, numbered(name, 24))
		a.wantStored(name, 24)
	}

	a.topic("results")
	first := a.Push(t.Context(), numbered("results", 30))
	a.grow("results", 3)
	for i, again := range a.Push(t.Context(), numbered("results", 30)) {
		first[i].Status = queentype.Duplicate
		a.Want(again, first[i])
	}
	// The ids leave the window between the lookup and the append. Later the window is raised.
	moved := &a.Writer.Route(t.Context(), numbered("results", 2), writer.RouteCreate)[1]
	a.Exec(`UPDATE log_txns SET created_at = created_at - interval '2 hours'`)
	staged := a.Writer.Stage(moved.Partition)
	staged.Add(moved, &queentype.Pushed{})
	seg, err := staged.Encode(t.Context())
	a.Must(err, enginetest.ErrorOf(a.DB.Append(t.Context(), []store.Segment{seg}, true)))
	a.wantStored("results", 30)
	a.Exec(`UPDATE queues SET grown_at = grown_at - interval '2 hours'`)
	writePaths["push"](b, numbered("results", 10))
	a.wantStored("results", 40)
	day := 86400
	a.Must(enginetest.ErrorOf(a.Configure(t.Context(), "results", queentype.OptionsPatch{Merge: true, DedupWindowSeconds: &day})))
	writePaths["push"](b, numbered("results", 30))
	a.wantStored("results", 40)
}

func TestRetriesThatRaceGrowthAreStoredOnce(t *testing.T) {
	t.Parallel()
	a, b := openUnpolled(t)
	a.topic("t")
	const rounds, batch = 12, 20
	for round := range rounds {
		msgs := numbered("t", (round+1)*batch)[round*batch:]
		var wg sync.WaitGroup
		for _, e := range []unpolled{a, b, a, b} {
			wg.Go(func() { writePaths["push"](e, msgs) })
		}
		a.grow("t", 3+round)
		writePaths["push"](a, msgs)
		wg.Wait()
	}
	a.wantStored("t", rounds*batch)

	// An append under the old count must commit first, or a lookup could miss it.
	tx, err := a.Pool.Begin(t.Context())
	a.Must(err, enginetest.ErrorOf(tx.Exec(t.Context(), `SELECT FROM log_partitions WHERE number = 1 FOR NO KEY UPDATE`)))
	grown := make(chan error, 1)
	go func() { grown <- enginetest.ErrorOf(a.AddPartitions(t.Context(), "t", 50, false)) }()
	poll.Until(t, "the growth ends or is blocked", func() bool {
		return len(grown) > 0 || a.Count(fmt.Sprintf("pg_stat_activity WHERE %d = ANY (pg_blocking_pids(pid))", tx.Conn().PgConn().PID())) > 0
	})
	if len(grown) > 0 {
		t.Error("the topic grew while a partition was locked")
	}
	// Meanwhile the other partitions accept writes.
	a.Must(b.Push(t.Context(), []queentype.Message{enginetest.Msg("t", "0", "", "1")})[0].Err)
	a.Must(tx.Rollback(t.Context()), <-grown)
}

// A client that has seen a partition at one broker must find it at the next, before that one polls.
func TestEveryBrokerReportsANewPartitionWithoutAPoll(t *testing.T) {
	t.Parallel()
	a, b := openUnpolled(t)
	poll.Until(t, "the brokers know each other", func() bool { return len(b.Cluster().Brokers) == 2 })
	a.topic("topic")
	a.lookUp("unused", b)
	enginetest.PushTo(t, a.Broker, "queue", "first", 1)
	a.Exec(`SELECT partitions_ensure('large', ARRAY(SELECT generate_series(1, 1000)::text))`)
	for _, name := range []string{"topic", "unused", "queue", "large"} {
		before := enginetest.LookUpQueue(t, b.Broker, name).Queue.Partitions
		if name == "topic" {
			a.grow(name, before+1)
		} else {
			enginetest.PushTo(t, a.Broker, name, "new", 1)
		}
		poll.Until(t, "a lookup finds the new partition of "+name, func() bool { // one may time out on a busy machine
			return enginetest.LookUpQueue(t, b.Broker, name).Queue.Partitions == before+1
		})
	}
}
