//go:build long

package consume_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Deduplication, job states, replays and metrics agree on what is unfinished.
func TestOneMeaningOfUnfinished(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){
		"replays of one id":                   replaysOfOneID,
		"replays at two brokers":              replaysAtTwoBrokers,
		"a deleted group":                     deletedGroupLeavesNoRows,
		"another message's key in the outbox": cancelBesideTheOutbox,
		"a replay beside a push":              replayBesideAPush,
		"a replay of a deleted job":           replayOfADeletedJob,
		"a purged job has no errors":          purgedFailures,
		"outcomes":                            outcomes,
		"a push from SQL":                     cancelAfterSQLPush,
	})
}

func (q topic) untilCompleted(wide bool) {
	q.merge(queentype.OptionsPatch{DedupWindowSeconds: new(3600), DedupUntilCompleted: new(true), DedupQueueWide: &wide})
}

// pushed pushes a one-letter id at the other broker, and returns the status.
func (q topic) pushed(partition, id string) queentype.PushStatus {
	q.T.Helper()
	got := q.other.Push(q.T.Context(), []queentype.Message{enginetest.Msg(q.name, partition, id, id)})[0]
	q.Must(got.Err)
	return got.Status
}

// kill pushes a job and dead-letters it.
func (q jobs) kill(partition, id string) {
	q.T.Helper()
	q.Want(q.pushed(partition, id), queentype.Queued)
	q.Must(q.settle(q.pop(9, id+"1"), id, queentype.AckDead))
}

// replayAll replays all dead letters, and returns how many dead letters were replayed and held back.
func (q jobs) replayAll() (counts [2]int) {
	q.T.Helper()
	results, err := q.ReplayDeadLetters(q.T.Context(), queentype.DeadQuery{Queue: q.name})
	q.Must(err)
	for _, r := range results {
		if errors.Is(r.Err, queentype.ErrPolicy) && strings.Contains(r.Err.Error(), "another unfinished job with this id") {
			counts[1]++
			continue
		}
		q.Must(r.Err)
		counts[0]++
	}
	return counts
}

func replaysOfOneID(q jobs) {
	for _, wide := range []bool{false, true} {
		q.untilCompleted(wide)
		id, last := "a", "0"
		if wide {
			id, last = "b", "1"
		}
		q.kill("0", id)
		q.kill("0", id)
		q.kill(last, id)
		for left := 2; left >= 0; left-- {
			q.Want(q.replayAll(), [2]int{1, left})
			q.Want(len(q.letters()), left)
			q.Want(q.pushed(last, id), queentype.Duplicate)
			enginetest.AckAll(q.T, q.Broker, q.pop(9, id+"1"), queentype.AckCompleted)
		}
		q.Want(q.pushed(last, id), queentype.Queued)
		q.Must(q.settle(q.pop(9, id+"1"), id, queentype.AckCompleted))
	}
	q.Want(q.rows("replayed_ids"), 2) // earlier replays of an id would slow down each later one
}

func replaysAtTwoBrokers(q jobs) {
	for i, id := range strings.Split("abcdef", "") {
		wide, last := i%2 == 1, "0"
		if wide {
			last = "1"
		}
		q.untilCompleted(wide)
		q.kill("0", id)
		q.kill(last, id)
		letters, _, err := q.DeadLetters(q.T.Context(), queentype.DeadQuery{Queue: q.name})
		q.Must(err)
		var wg sync.WaitGroup
		for n, b := range []*enginetest.Broker{q.Broker, q.other} {
			wg.Go(func() {
				got, err := b.ReplayDeadLetters(q.T.Context(), queentype.DeadQuery{Queue: q.name, IDs: []int64{letters[n].ID}})
				if err != nil || len(got) != 1 || got[0].Err != nil && !errors.Is(got[0].Err, queentype.ErrPolicy) {
					q.T.Errorf("replay: %v, %v", got, err)
				}
			})
		}
		wg.Wait()
		q.Want(len(q.letters()), 1)
		enginetest.AckAll(q.T, q.Broker, q.pop(9, id+"1"), queentype.AckCompleted)
		q.Must(enginetest.ErrorOf(q.PurgeDeadLetters(q.T.Context(), queentype.DeadQuery{Queue: q.name})))
	}
}

func deletedGroupLeavesNoRows(q jobs) {
	q.untilCompleted(false)
	q.merge(queentype.OptionsPatch{MaxLeased: new(5)})
	q.kill("0", "a")
	q.Want(q.replayAll(), [2]int{1, 0})
	enginetest.AckAll(q.T, q.Broker, q.pop(9, "a1"), queentype.AckCompleted)
	q.Want([]int{q.rows("leased_partitions"), q.rows("replayed_ids")}, []int{1, 1})
	q.Must(q.DeleteGroup(q.T.Context(), q.name, store.Fence{}))
	q.Want([]int{q.rows("leased_partitions"), q.rows("replayed_ids"), q.rows("job_outcomes")}, []int{0, 0, 0})
}

func cancelBesideTheOutbox(q jobs) {
	q.push("0", "a")
	tx, err := q.Pool.Begin(q.T.Context())
	q.Must(err)
	defer func() { q.Must(tx.Rollback(q.T.Context())) }()
	q.Must(enginetest.ErrorOf(tx.Exec(q.T.Context(),
		`SELECT FROM log_partitions WHERE number = 1 AND queue_id = (SELECT id FROM queues WHERE name = $1) FOR NO KEY UPDATE`, q.name)))
	q.Exec(`SELECT push($1, '1'::jsonb, NULL, '1', 'a')`, q.name)
	q.Want(q.cancel("a"), "waiting>finished")
}

func replayBesideAPush(q jobs) {
	q.untilCompleted(false)
	q.kill("0", "a")
	q.Want(q.pushed("0", "a"), queentype.Queued)
	q.Want(q.replayAll(), [2]int{0, 1})
	q.Must(q.settle(q.pop(9, "a1"), "a", queentype.AckCompleted))
	q.Want(q.replayAll(), [2]int{1, 0})
}

func replayOfADeletedJob(q jobs) {
	q.untilCompleted(false)
	q.kill("0", "a")
	q.Want(q.pushed("0", "b"), queentype.Queued)
	running := q.pop(9, "b1")
	q.purge(0, queentype.ToLogEnd, time.Time{})
	q.Want(q.pushed("0", "b"), queentype.Duplicate)
	q.Must(q.settle(running, "b", queentype.AckCompleted))
	q.Want(q.replayAll(), [2]int{1, 0})
	q.Want(q.pushed("0", "a"), queentype.Duplicate)
}

func (q topic) failures() (most int) {
	all, err := q.DB.FailingJobs(q.T.Context())
	q.Must(err)
	for _, f := range all {
		if f.Group == q.name {
			most = f.FailuresMax
		}
	}
	return most
}

func purgedFailures(q jobs) {
	for _, delay := range []time.Duration{0, time.Hour} {
		id := fmt.Sprint(int(delay.Hours()))
		q.push("0", id)
		q.Must(q.delay(q.pop(1, id+"1"), rune(id[0]), queentype.AckFailed, delay))
		q.Want(q.failures(), 1)
		q.purge(0, queentype.ToLogEnd, time.Time{})
		q.Want(q.failures(), 0)
	}
	q.push("0", "n")
	q.pop(1, "n1") // the delay has ended with its job
}

func (q topic) outcomes(ids string) (all []string) {
	q.T.Helper()
	for _, id := range ids {
		j, err := q.other.Job(q.T.Context(), q.ref(string(id)))
		q.Must(err)
		all = append(all, string(j.State)+":"+j.Outcome)
	}
	return all
}

func outcomes(q jobs) {
	ctx := q.T.Context()
	q.push("0", "a")
	q.Must(q.settle(q.pop(9, "a1"), "a", queentype.AckCompleted))
	q.Want(q.rows("job_outcomes"), 0)
	q.kill("0", "b")
	q.Must(enginetest.ErrorOf(q.PurgeDeadLetters(ctx, queentype.DeadQuery{Queue: q.name})))
	q.kill("0", "c")
	q.Must(enginetest.ErrorOf(q.ReplayDeadLetters(ctx, queentype.DeadQuery{Queue: q.name})))
	q.push("0", "de")
	change, err := q.CancelJob(ctx, q.ref("d"))
	q.Want([]any{change.Job.Outcome, err}, []any{"canceled", nil})
	q.Want(q.outcomes("abcde"), "[finished:completed finished:discarded retrying: finished:canceled waiting:]")

	// The jobs from a seek's offset on run again, and then count as completed.
	q.Must(enginetest.ErrorOf(q.Seek(ctx, q.name, q.name, "0", queentype.SeekTo{Offset: new(int64(2))})))
	enginetest.AckAll(q.T, q.Broker, q.pop(9, "c1 d1 e1"), queentype.AckCompleted)
	q.Want(q.outcomes("bcd"), "[finished:discarded dead: finished:completed]") // the seek has ended the replay

	q.purge(0, queentype.ToLogEnd, time.Time{})
	q.Want(q.rows("job_outcomes"), 1) // its id is still known
	q.Exec(`UPDATE log_partitions p SET txns_start = start_offset FROM queues q WHERE q.id = p.queue_id AND q.name = $1`, q.name)
	q.Want(q.rows("job_outcomes"), 0)
}

func cancelAfterSQLPush(q jobs) {
	q.repeatTasks("outbox")
	for _, id := range strings.Split("abcde", "") {
		q.Exec(`SELECT push($1, '1'::jsonb, $2, '0')`, q.name, id)
		q.Want(q.cancel(id), "waiting>finished")
	}
	q.pop(9, "")
}

func TestOnlyConsumingSetsAProtocol(t *testing.T) {
	t.Parallel()
	commit := func(q topic) {
		got, err := q.CommitOffsets(q.T.Context(), q.name, store.Fence{}, []queentype.Cursor{{Partition: q.at(1), Epoch: -1}})
		q.Must(err)
		q.Must(got[0].Err)
	}
	seek := func(q topic) {
		q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "", queentype.SeekTo{Start: true})))
	}
	moveStart := func(q topic) { q.Must(q.SetSubscription(q.T.Context(), q.name, time.Unix(1, 0))) }
	join := func(q topic) {
		q.Must(q.SubscribeKafkaGroup(q.T.Context(), q.name, []queentype.QueueRef{{Name: q.name}}))
	}
	pop := func(q topic) { jobs{q, true}.pop(1, "") }
	cases := map[string]func(topic){}
	for name, c := range map[string]struct {
		steps []func(topic)
		kafka bool
	}{
		"seek":                    {[]func(topic){seek}, false},
		"commit, seek":            {[]func(topic){commit, seek}, true},
		"commit, move the start":  {[]func(topic){commit, moveStart}, true},
		"seek, commit, seek":      {[]func(topic){seek, commit, seek}, true},
		"seek, join":              {[]func(topic){seek, join}, true},
		"seek, pop, Kafka's tool": {[]func(topic){seek, pop, commit}, false},
		"pop, join, seek":         {[]func(topic){pop, join, seek}, true},
		"pop, join, pop":          {[]func(topic){pop, join, pop}, false},
		"commit, pop":             {[]func(topic){commit, pop}, false},
	} {
		cases[name] = func(q topic) {
			q.untilCompleted(false)
			for _, step := range c.steps {
				step(q)
			}
			q.push("0", "a")
			q.popWith(queentype.PopRequest{Queue: q.name, Group: "workers", AutoAck: true}, "a1")
			status := q.pushed("0", "a")
			_, err := q.CancelJob(q.T.Context(), q.ref("a"))
			if c.kafka {
				q.Want(status, queentype.Queued)
				_, err = q.CancelJob(q.T.Context(), queentype.JobRef{Queue: q.name, Group: q.name, Partition: "0", Offset: new(int64)})
				q.wantErr(err, queentype.ErrGroupType)
			} else {
				q.Want([]any{status, err}, []any{queentype.Duplicate, nil})
			}
		}
	}
	runCases(t, cases)
}
