//go:build long

package consume_test

import (
	"fmt"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

func TestAQueueWaitsForTheDefaultGroup(t *testing.T) {
	t.Parallel()
	waits := func(options queentype.OptionsPatch) func(topic) {
		return func(q topic) {
			q.merge(options)
			q.push("0", "ab")
			q.commitAs("audit", 2)
			q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), "moved", q.name, "", queentype.SeekTo{End: true})))
			q.Want(q.logStart(), 0)
			q.Must(q.settle(q.popAsItIs("a1 b1"), "ab", queentype.AckCompleted))
			q.Want(q.logStart(), 0)
			batch := q.popWith(queentype.PopRequest{Queue: q.name, Batch: 9}, "a1 b1")
			q.Want(q.logStart(), 0)
			enginetest.AckAll(q.T, q.Broker, batch, queentype.AckCompleted)
			q.Want(q.logStart(), 2)
			q.Want(q.outcomes("ab"), "[finished:completed finished:completed]")
		}
	}
	audit := &[]string{"audit"}
	runCases(t, map[string]func(topic){
		"a named Kafka group":     waits(queentype.OptionsPatch{Order: new(queentype.OrderKey), DeleteCompleted: new(true), RetentionGroups: audit}),
		"any Kafka group":         waits(queentype.OptionsPatch{Order: new(queentype.OrderNone), DeleteCompleted: new(true)}),
		"order by partition":      waits(queentype.OptionsPatch{MaxDeliveries: new(25), DeleteCompleted: new(true)}),
		"without deleteCompleted": waits(queentype.OptionsPatch{Order: new(queentype.OrderNone), RetentionGroups: audit}),
		"named partitions": func(q topic) {
			q.configure("fixed = false")
			waits(queentype.OptionsPatch{Order: new(queentype.OrderNone), DeleteCompleted: new(true)})(q)
		},
		"a plain topic":                      waits(queentype.OptionsPatch{DeleteCompleted: new(true)}),
		"a plain topic with retentionGroups": waits(queentype.OptionsPatch{RetentionGroups: audit}),
		"after it is deleted": func(q topic) {
			q.merge(queentype.OptionsPatch{DeleteCompleted: new(true)})
			q.completeAs("", "")
			q.push("0", "ab")
			q.completeAs("look", "a1 b1")
			q.Must(q.DeleteGroupOffsets(q.T.Context(), queentype.GroupDeletion{Queue: q.name}))
			q.Want(q.logStart(), 0)
			q.completeAs("", "a1 b1")
			q.Want(q.logStart(), 2)
		},
	})
}

// commitAs commits an offset in partition 0, as a Kafka consumer does.
func (q topic) commitAs(group string, offset int64) {
	q.T.Helper()
	got, err := q.CommitOffsets(q.T.Context(), group, store.Fence{}, []queentype.Cursor{{Partition: q.at(0), Offset: offset, Epoch: -1}})
	q.Must(err)
	q.Must(got[0].Err)
}

// outliveRetention lets the stored messages expire at the next round of retention. Their ids stay.
func (q topic) outliveRetention() {
	q.merge(queentype.OptionsPatch{RetentionMs: new(hourMs)})
	q.backdate(2)
	q.Exec(`UPDATE log_segments SET max_timestamp = 0
		WHERE partition_id IN (SELECT p.id FROM log_partitions p, queues q WHERE q.id = p.queue_id AND q.name = $1)`, q.name)
}

// expired returns how many jobs of the topic have expired unfinished, in all groups.
func (q topic) expired() int64 {
	return enginetest.Query[int64](q.T, q.DB, `SELECT COALESCE(sum(e.jobs), 0)::bigint FROM expired_jobs e, queues q WHERE q.id = e.queue_id AND q.name = $1`, q.name)
}

func TestDeletedJobsAreNotCompleted(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){"retention": expiryOfEachState, "a purge": purgeOfEachState, "many holds": expiryOfManyHolds})
	runCases(t, map[string]func(topic){"a held key": expiryOfAHeldKey, "no group": removalWithoutAGroup, "a Kafka group": expiryInAKafkaGroup, "a later group": deletionBeforeAGroup})
}

// pushEachState leaves a and c completed, b held, d canceled and e waiting.
func (q jobs) pushEachState() {
	q.holdAtOnce()
	q.push("0", "abcde")
	batch := q.pop(3, "a1 b1 c1")
	q.Must(q.settle(batch, "ac", queentype.AckCompleted), q.settle(batch, "b", queentype.AckFailed))
	q.cancel("d")
}

func expiryOfEachState(q jobs) {
	q.pushEachState()
	q.outliveRetention()
	q.Want(q.logStart(), 5)
	q.push("0", "f")
	q.Must(q.settle(q.popAsItIs("f1"), "f", queentype.AckCompleted))
	q.Want(q.outcomes("abcde"), "[finished:completed dead: finished:completed finished:canceled finished:expired]")
	q.Want(q.expired(), 1)
}

func purgeOfEachState(q jobs) {
	q.pushEachState()
	q.purge(0, 5, time.Time{})
	q.Want(q.outcomes("abcde"), "[finished:completed finished:purged finished:completed finished:canceled finished:purged]")
	q.Want(q.expired(), 0)
	q.forgetIDs()
	q.Want(q.Count("log_removals WHERE '"+q.name+"' = ANY (groups)"), 0)
}

// holdMany pushes jobs to partition 0, and lets them all fail for the last time.
func (q jobs) holdMany(n int) {
	q.holdAtOnce()
	q.pushBacklog("", n)
	batch := enginetest.PopBatch(q.T, q.Broker, q.popRequest(n))
	q.Want(len(batch.Messages), n)
	enginetest.AckAll(q.T, q.Broker, batch, queentype.AckFailed)
}

func expiryOfManyHolds(q jobs) {
	q.holdMany(80) // more than one call takes
	q.outliveRetention()
	q.Want(q.logStart(), 80)
	letters := q.letters()
	q.Want(len(letters), 80)
	for i, l := range letters {
		q.Want(l, fmt.Sprintf("%d:%d::1:held until its retention ended", i, i))
	}
}

func expiryOfAHeldKey(q topic) {
	q.holdAtOnce()
	q.pushKeyed("cp", "kk")
	q.Must(q.settle(q.popByKey(9, "c1"), "c", queentype.AckFailed))
	q.outliveRetention()
	q.pushKeyed("s", "k")
	q.popByKey(9, "")
	q.Want(q.logStart(), 2)
	q.Want(q.outcomes("cp"), "[dead: finished:expired]")
	q.Want(q.expired(), 1)
	q.Must(q.settle(q.popByKey(9, "s1"), "s", queentype.AckCompleted), q.replay())
	q.Must(q.settle(q.popByKey(9, "c1"), "c", queentype.AckCompleted))
	q.Want(q.outcomes("cps"), "[finished:completed finished:expired finished:completed]")
}

func removalWithoutAGroup(q topic) {
	q.merge(queentype.OptionsPatch{Order: new(queentype.OrderNone), DeleteCompleted: new(true)})
	q.push("0", "abc")
	q.purge(0, 1, time.Time{})
	q.outliveRetention()
	q.Want(q.logStart(), 3)
	q.pop(1, "")
	q.Want(q.outcomes("abc"), "[finished:purged finished:expired finished:expired]")
	q.Want(q.expired(), 2)
}

func expiryInAKafkaGroup(q topic) {
	q.push("0", "ab")
	q.commitAs(q.name, 1)
	q.outliveRetention()
	q.Want(q.logStart(), 2)
	q.Want(q.outcomes("ab"), "[finished:committed finished:expired]")
	q.Want(q.expired(), 0) // its records are not jobs

	q.merge(queentype.OptionsPatch{WorkerGroups: &[]string{"absent"}})
	q.push("0", "c")
	q.outliveRetention()
	q.Want([]int64{q.logStart(), q.expired()}, "[3 1]")
}

func deletionBeforeAGroup(q topic) {
	q.merge(queentype.OptionsPatch{DeleteCompleted: new(true), WorkerGroups: &[]string{"earlier"}})
	q.push("0", "a")
	q.Must(q.settle(q.popWith(queentype.PopRequest{Queue: q.name, Group: "earlier"}, "a1"), "a", queentype.AckCompleted))
	q.Want(q.logStart(), 1)
	q.pop(1, "")
	q.Want(q.outcomes("a"), "[finished:expired]")
	q.Want(q.expired(), 0)
}
