//go:build long

package consume_test

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestFinishedJobsAreDeletedBehindUnfinishedOnes(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){
		"each state":             trimAroundEachState,
		"a key's backlog":        trimAroundAKey,
		"a shared segment":       trimWithinASegment,
		"another reader":         trimForTwoGroups,
		"a later group":          trimBeforeAGroup,
		"a stale choice":         trimAfterASeek,
		"a limit on the size":    trimUnderASizeLimit,
		"Kafka transactions":     trimAroundTransactions,
		"no deletion":            trimOnlyWhereCompletedJobsAreDeleted,
		"the copy for a letter":  trimACopy,
		"a copy beside its jobs": trimACopyBesideAJob,
	})
}

// deleteCompleted makes the topic's group its worker, with retries after an hour.
func (q topic) deleteCompleted() {
	q.options(queentype.OptionsPatch{DeleteCompleted: new(true), RetryDelayMs: new(hourMs), DedupWindowSeconds: new(3600)})
}

// trimmed deletes what it can, and returns the ids that partition 0 still has.
func (q topic) trimmed() (ids string) {
	q.T.Helper()
	q.Must(q.TrimNow(q.T.Context()))
	start := enginetest.Query[int64](q.T, q.DB, `SELECT start_offset FROM partition_info WHERE queue = $1 AND partition_number = 0`, q.name)
	for _, m := range enginetest.FetchFrom(q.T, q.Broker, q.name, "0", start) {
		ids += string(m.TransactionID)
	}
	return ids
}

// pushLarge stores jobs of 2 kB that cannot be compressed, in one segment.
func (q topic) pushLarge(ids string) {
	var msgs []queentype.Message
	for _, id := range ids {
		msgs = append(msgs, enginetest.Msg(q.name, "0", string(id), string(id)))
		noise := make([]byte, 2000)
		_, _ = rand.Read(noise)
		msgs[len(msgs)-1].Headers = []queentype.Header{{Key: "noise", Value: noise}}
	}
	for _, r := range q.Push(q.T.Context(), msgs) {
		q.Must(r.Err)
	}
}

// popAll pops the jobs with these ids for the first time.
func (q topic) popAll(ids string) queentype.Popped {
	q.T.Helper()
	return q.pop(len(ids), strings.Join(strings.Split(ids, ""), "1 ")+"1")
}

// ofTopic selects the topic's rows of a table.
func (q topic) ofTopic(table string) string {
	return fmt.Sprintf(`%s WHERE partition_id IN (SELECT p.id FROM log_partitions p, queues q WHERE q.id = p.queue_id AND q.name = '%s')`, table, q.name)
}

func (q topic) sum(column, table string) int64 {
	return enginetest.Query[int64](q.T, q.DB, "SELECT COALESCE(sum("+column+"), 0)::bigint FROM "+q.ofTopic(table))
}

func trimAroundEachState(q topic) {
	q.deleteCompleted()
	q.push("0", "abcdefghij")
	p := q.popAll("abcdefgh")
	q.Must(q.settle(p, "bdg", queentype.AckCompleted), q.settle(p, "a", queentype.AckFailed), q.delay(p, 'c', queentype.AckRetry, time.Hour), q.settle(p, "f", queentype.AckDead))
	q.cancel("h")
	q.Want(q.trimmed(), "aceij") // e is running
	q.Want(q.outcomes("bdfh"), "[finished:completed finished:completed dead: finished:canceled]")
	q.Want(q.Push(q.T.Context(), []queentype.Message{enginetest.Msg(q.name, "0", "b", "b")})[0].Status, queentype.Duplicate)
	sizes, err := q.Sizes(q.T.Context(), []queentype.PartitionRef{q.at(0)})
	q.Must(err)
	q.Want(sizes[0].Size, q.sum("size", "log_segments"))

	q.retry("c")
	q.Must(q.settle(p, "e", queentype.AckCompleted), enginetest.ErrorOf(q.ReplayDeadLetters(q.T.Context(), queentype.DeadQuery{Queue: q.name})))
	q.elsewhere().finish("cfij")
	q.Want(q.trimmed(), "aj") // the log's last record stays
	q.retry("a")
	q.finish("a")
	q.Want(q.trimmed(), "")
	q.Want(q.outcomes("abcfj"), "[finished:completed finished:completed finished:completed finished:completed finished:completed]")
	q.forgetIDs()
	q.Want(q.Count(q.ofTopic("log_trims")), 0)
}

// finish pops and completes exactly the jobs with these ids.
func (q topic) finish(ids string) {
	q.T.Helper()
	for left := ids; left != ""; {
		r := q.popRequest(len(ids))
		r.Wait, r.Ordered = time.Minute, nil
		p := enginetest.PopBatch(q.T, q.Broker, r)
		q.Want(len(p.Messages) > 0, true)
		for _, m := range p.Messages {
			q.Want(strings.Contains(left, string(m.Value)), true)
			left = strings.Replace(left, string(m.Value), "", 1)
		}
		enginetest.AckAll(q.T, q.Broker, p, queentype.AckCompleted)
	}
}

func trimAroundAKey(q topic) {
	q.deleteCompleted()
	q.merge(queentype.OptionsPatch{Order: new(queentype.OrderKey)})
	q.configure("fixed = false")
	for i, id := range "abcdef" {
		m := enginetest.Msg(q.name, "0", string(id), string(id))
		m.Key = []byte{"xyxzxw"[i]}
		q.Must(q.Push(q.T.Context(), []queentype.Message{m})[0].Err)
	}
	p := q.popAsItIs("a1 b1 d1 f1")
	q.Must(q.settle(p, "a", queentype.AckFailed), q.settle(p, "bdf", queentype.AckCompleted))
	q.Want(q.trimmed(), "acef")
	q.retry("a")
	for _, id := range "ace" {
		q.finish(string(id))
	}
}

func trimWithinASegment(q topic) {
	q.deleteCompleted()
	q.pushLarge("abcdefgh")
	q.pushLarge("ijklmnop")
	p := q.popAll("abcdefghijklmnop")
	q.Must(q.settle(p, "bcdk", queentype.AckFailed), q.settle(p, "aefghijlmnop", queentype.AckCompleted))
	q.Want(q.trimmed(), "abcdefghkp") // a rewrite of the first would save too little
	q.cancel("b")
	q.Want(q.trimmed(), "cdkp")
	q.Want(q.sum("size", "log_segments") < 4*2200, true)
	q.retry("d")
	q.retry("k")
	q.elsewhere().finish("dk")
}

func trimForTwoGroups(q topic) {
	q.deleteCompleted()
	q.merge(queentype.OptionsPatch{RetentionGroups: &[]string{q.name + "-audit", q.name + "-kafka"}})
	q.push("0", "abcdef")
	p := q.popAll("abcdef")
	q.Must(q.settle(p, "a", queentype.AckFailed), q.settle(p, "bcdef", queentype.AckCompleted))
	q.Want(q.trimmed(), "abcdef")
	audit := q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name + "-audit", Batch: 9}, "a1 b1 c1 d1 e1 f1")
	q.Must(q.settle(audit, "c", queentype.AckFailed), q.settle(audit, "abdef", queentype.AckCompleted))
	q.Want(q.trimmed(), "abcdef")
	q.commitAs(q.name+"-kafka", 4)
	q.Want(q.trimmed(), "acef")
}

// failTheFirst leaves a to retry, and the others completed.
func (q topic) failTheFirst(ids string) {
	q.T.Helper()
	p := q.popAll(ids)
	q.Must(q.settle(p, ids[:1], queentype.AckFailed), q.settle(p, ids[1:], queentype.AckCompleted))
}

func trimBeforeAGroup(q topic) {
	q.deleteCompleted()
	q.push("0", "abcd")
	q.failTheFirst("abcd")
	q.Want(q.trimmed(), "ad")
	for name, ordered := range map[string]bool{"-ordered": true, "-unordered": false} {
		ref := queentype.JobRef{Queue: q.name, Group: q.name + name, ID: []byte("b")}
		q.popWith(queentype.PopRequest{Queue: q.name, Group: ref.Group, Batch: 9, AutoAck: true, Ordered: &ordered}, "a1 d1")
		job, err := q.Job(q.T.Context(), ref)
		q.Must(err)
		q.Want(job.Outcome, "expired")
	}
}

func trimAfterASeek(q topic) {
	q.deleteCompleted()
	q.push("0", "abcd")
	q.failTheFirst("abcd")
	partition, err := q.Catalog.Partition(q.T.Context(), q.at(0))
	q.Must(err)
	rows, err := q.DB.ScanRows(q.T.Context(), partition.ID, 0, 1<<20, 9)
	q.Must(err)
	deletes := func(row store.SegmentRow) bool {
		done, err := q.DB.TrimSegments(q.T.Context(), partition.ID, nil, []store.CompactedSegment{{End: row.End, Was: row.Header}})
		q.Must(err)
		return done
	}
	q.Want([]bool{deletes(rows[0]), deletes(rows[3]), deletes(store.SegmentRow{End: 1, Header: []byte("merged")})}, "[false false false]")

	seek, err := q.Pool.Begin(q.T.Context())
	q.Must(err)
	defer func() { _ = seek.Rollback(q.T.Context()) }()
	q.Must(enginetest.ErrorOf(seek.Exec(q.T.Context(), storetest.SQL("SELECT pg_advisory_xact_lock_shared(retention_lock_key($1))"), partition.Queue.ID)))
	q.Want(deletes(rows[1]), false)
	q.Must(seek.Rollback(q.T.Context()))
	q.Want(deletes(rows[1]), true)

	q.LogCache.InvalidateAll()
	q.seekTo(queentype.SeekTo{Start: true})
	q.Want(deletes(rows[2]), false)
	q.finish("acd")
}

func trimUnderASizeLimit(q topic) {
	q.deleteCompleted()
	for _, id := range "abcdef" {
		q.pushLarge(string(id))
	}
	q.failTheFirst("abcdef")
	q.Want(q.trimmed(), "af")
	q.merge(queentype.OptionsPatch{RetentionBytes: new(int64(5000))})
	q.Want(q.trimmed(), "af")
}

func trimAroundTransactions(q topic) {
	q.deleteCompleted()
	q.push("0", "ab")
	q.begin("x")(false)
	q.push("0", "cd")
	q.failTheFirst("abcd")
	end := q.begin("y")
	q.push("0", "e")
	q.Want(q.trimmed(), "a")
	q.Want([]int{q.Count(q.ofTopic("log_aborts")), q.Count(q.ofTopic("log_segments"))}, "[1 4]") // a, the marker, y and e
	end(true)
	q.finish("ye")
}

func trimOnlyWhereCompletedJobsAreDeleted(q topic) {
	q.options(queentype.OptionsPatch{RetryDelayMs: new(hourMs)})
	q.push("0", "abcd")
	q.failTheFirst("abcd")
	q.Want(q.trimmed(), "abcd")
	q.deleteCompleted()
	q.configure("cleanup_compact = true")
	q.Want(q.trimmed(), "abcd")
	q.configure("cleanup_compact = false")
	q.Want(q.trimmed(), "ad")
}

func trimACopy(q topic) {
	q.deleteCompleted()
	q.pushLarge("abcdefgh")
	p := q.popAll("abcdefgh")
	q.Must(q.settle(p, "cf", queentype.AckDead), q.settle(p, "abdegh", queentype.AckCompleted))
	q.Want(q.sum("records", "dead_segments"), 8)
	q.Want(q.trimmed(), "")
	q.Want(q.sum("records", "dead_segments"), 2)
	q.Want(q.sum("octet_length(data)", "dead_segments") < 2*2200, true)
	q.Want(q.letters(), "[2:c:0:why 5:f:0:why]")
	q.Must(enginetest.ErrorOf(q.ReplayDeadLetters(q.T.Context(), queentype.DeadQuery{Queue: q.name})))
	q.elsewhere().finish("cf")
}

// The job shares the copy when it becomes a dead letter later.
func trimACopyBesideAJob(q topic) {
	q.deleteCompleted()
	q.pushLarge("abcdefgh")
	q.push("0", "i")
	p := q.popAll("abcdefghi")
	q.Must(q.settle(p, "a", queentype.AckDead), q.settle(p, "bcdefgi", queentype.AckCompleted))
	q.Want(q.trimmed(), "hi")
	q.Want(q.sum("records", "dead_segments"), 2)
	q.Must(q.settle(p, "h", queentype.AckDead))
	q.Want(q.trimmed(), "")
	q.Want(q.letters(), "[0:a:0:why 7:h:0:why]")
}
