//go:build long

package consume_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

func TestBulkActions(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){
		"the filter": bulkFilter, "later failures": bulkSparesLaterFailures, "a repeated step": bulkStepIsRepeated, "refusals": bulkRefusals,
		"an expired lease": expiredLeaseIsTheCause, "replayed jobs": bulkOfReplays, "dead letters": bulkOfDeadLetters, "one id twice": replayOfOneIDTwice,
		"cancel in all states": cancelCoversAllStates, "retry in all states": retryCoversDeadJobs, "a long backlog": cancelOfABacklog,
	})
	runCases(t, map[string]func(topic){"a share group": bulkInAShareGroup, "before the first pop": cancelBeforeTheFirstPop})
}

// changeAll follows the cursor at both brokers in turn, and returns the jobs that each step has changed. It calls between after the first.
func (q topic) changeAll(a queentype.JobAction, between func()) (steps []int) {
	for ; steps == nil || a.Cursor != ""; q = q.elsewhere() {
		if len(steps) == 1 {
			between()
		}
		step := q.step(a)
		steps, a.Cursor = append(steps, step.Changed), step.Next
	}
	return steps
}

const allStates queentype.JobState = "all"

// tryStep takes the retrying jobs, unless the action names a state or allStates.
func (q topic) tryStep(a queentype.JobAction) (queentype.BulkStep, error) {
	a.Queue, a.Group = q.name, q.name
	switch a.State {
	case "":
		a.State = queentype.JobRetrying
	case allStates:
		a.State = ""
	default:
	}
	return q.ChangeJobs(q.T.Context(), a)
}

func (q topic) step(a queentype.JobAction) queentype.BulkStep {
	q.T.Helper()
	step, err := q.tryStep(a)
	q.Must(err)
	return step
}

func (q topic) matched(f queentype.Filter) int {
	q.T.Helper()
	return q.step(queentype.JobAction{Filter: f, Cancel: true, DryRun: true}).Matched
}

// failWith pops one job from a partition, and gives it a status and an error.
func (q jobs) failWith(partition string, status queentype.AckStatus, reason string) {
	q.T.Helper()
	r := q.popRequest(1)
	r.Partition = partition
	p := enginetest.PopBatch(q.T, q.Broker, r)
	q.Want(len(p.Messages), 1)
	ack := ackOf(p, rune(p.Messages[0].TransactionID[0]), status)
	ack.Reason = reason
	q.Must(q.Ack(q.T.Context(), []queentype.Ack{*ack})[0].Err)
}

func (q jobs) now() time.Time {
	return enginetest.Query[time.Time](q.T, q.DB, `SELECT clock_timestamp()`)
}

// failTwo leaves a and b retrying in two partitions, and returns a time between their failures.
func (q jobs) failTwo() (between time.Time) {
	q.configure("retry_delay_ms = 3600000")
	q.push("0", "a")
	q.push("1", "b")
	q.failWith("0", queentype.AckFailed, "card 100% declined")
	between = q.now()
	q.failWith("1", queentype.AckFailed, "timeout")
	return between
}

func bulkFilter(q jobs) {
	between := q.failTwo()
	for filter, want := range map[queentype.Filter]int{
		{}: 2, {Error: "declined"}: 1, {Error: "Declined"}: 0, {Error: "%"}: 1, {Error: "_"}: 0, {Partition: "1"}: 1, {Partition: "1", Error: "card"}: 0,
		{From: between}: 1, {From: between, Error: "card"}: 0, {To: between}: 1, {To: between, Error: "card"}: 1,
	} {
		page, err := q.Jobs(q.T.Context(), queentype.JobQuery{Queue: q.name, Group: q.name, State: queentype.JobRetrying, Filter: filter})
		q.Must(err)
		q.Want(fmt.Sprint(filter, q.matched(filter), page.Total), fmt.Sprint(filter, want, want))
	}
	q.pop(9, "") // a dry run changes nothing
	q.Want(q.changeAll(queentype.JobAction{Filter: queentype.Filter{Error: "timeout"}}, nil), "[1]")
	q.Want(q.changeAll(queentype.JobAction{Filter: queentype.Filter{Error: "timeout"}}, nil), "[0]") // it is due already
	q.Want(q.changeAll(queentype.JobAction{Filter: queentype.Filter{To: between}, Cancel: true}, nil), "[1]")
	q.pop(9, "b2")
	q.Want(q.outcomes("a"), "[finished:canceled]")
}

func bulkSparesLaterFailures(q jobs) {
	q.failTwo()
	start := q.step(queentype.JobAction{Cancel: true, DryRun: true})
	q.retry("a")
	q.failWith("0", queentype.AckFailed, "card 100% declined")
	q.Want(q.step(queentype.JobAction{Cancel: true, Cursor: start.Next}), queentype.BulkStep{Changed: 1, Skipped: 1})
	q.Want(q.outcomes("ab"), "[retrying: finished:canceled]")

	start = q.step(queentype.JobAction{Cancel: true, DryRun: true})
	q.push("1", "c")
	q.failWith("1", queentype.AckFailed, "timeout")
	q.retry("a")
	q.Must(q.delay(q.pop(1, "a3"), 'a', queentype.AckPostpone, 2*time.Hour)) // which changes no count
	q.Want(q.step(queentype.JobAction{Cancel: true, Cursor: start.Next}), queentype.BulkStep{Skipped: 1})
	q.Want(q.outcomes("ac"), "[retrying: retrying:]")
}

func bulkStepIsRepeated(q jobs) {
	q.failTwo()
	a := queentype.JobAction{Cursor: q.step(queentype.JobAction{DryRun: true}).Next}
	q.Want(q.step(a).Changed, 2)
	q.failWith("0", queentype.AckFailed, "again")
	q.Want(q.elsewhere().step(a), queentype.BulkStep{Changed: 2})
	q.pop(9, "b2")
}

func bulkRefusals(q jobs) {
	q.failTwo()
	timeouts := queentype.Filter{Error: "timeout"}
	next := q.step(queentype.JobAction{Filter: timeouts, DryRun: true}).Next
	for _, a := range []queentype.JobAction{
		{Filter: timeouts, Cursor: next, Cancel: true},
		{Filter: timeouts, Cursor: next, State: queentype.JobHeld},
		{Filter: timeouts, Cursor: next, DryRun: true},
		{Cursor: next},
		{Cursor: "1-2"},
		{State: "retying"},
		{State: queentype.JobWaiting},
		{State: queentype.JobDead, Cancel: true},
		{State: queentype.JobWaiting, Cancel: true, Filter: timeouts},
		{State: allStates, Cancel: true, Cursor: "_0-1"},
	} {
		q.wantErr(enginetest.ErrorOf(q.tryStep(a)), queentype.ErrInvalidRequest)
	}
	q.wantErr(enginetest.ErrorOf(q.tryStep(queentype.JobAction{Filter: queentype.Filter{Partition: "7"}})), queentype.ErrUnknownPartition)
	typo := queentype.JobQuery{Queue: q.name, Group: q.name, State: queentype.JobHeld, Filter: queentype.Filter{Partition: "7"}}
	q.wantErr(enginetest.ErrorOf(q.Jobs(q.T.Context(), typo)), queentype.ErrUnknownPartition)
	q.wantErr(enginetest.ErrorOf(q.PurgeDeadLetters(q.T.Context(), queentype.DeadQuery{Queue: q.name, Group: new("typo")})), queentype.ErrUnknownGroup)
	q.Exec(`DELETE FROM calls`)
	q.wantErr(enginetest.ErrorOf(q.tryStep(queentype.JobAction{Filter: timeouts, Cursor: next})), queentype.ErrInvalidRequest)
	q.pop(9, "")
}

func (q topic) lastError(id string) string {
	job, err := q.Job(q.T.Context(), q.ref(id))
	q.Must(err)
	return fmt.Sprint(job.State, ": ", job.LastError)
}

func expiredLeaseIsTheCause(q jobs) {
	crashes := queentype.Filter{Error: "its lease expired"}
	q.configure("max_deliveries = 3, retry_delay_ms = 0")
	q.push("0", "a")
	q.pop(1, "a1")
	q.Want([]any{q.lastError("a"), q.failures()}, "[running:  0]")
	q.expireAll()
	q.Want([]any{q.lastError("a"), q.failures(), q.matched(crashes)}, "[retrying: its lease expired 1 1]")
	q.failWith("0", queentype.AckFailed, "why")
	q.Want([]any{q.lastError("a"), q.matched(crashes)}, "[retrying: why 0]")
	q.pop(1, "a3")
	q.expireAll()
	q.pop(1, "")
	q.await("the job is a dead letter", func() bool { return len(q.letters()) == 1 })
	q.Want(q.lastError("a"), "dead: not completed after 3 deliveries"+q.byKind(" (maxDeliveries is 3)", "")+"; last error: its lease expired; earlier error: why")

	q.push("0", "b")
	q.pop(1, "b1")
	q.expireAll()
	q.pop(1, "b2")
	q.Want([]any{q.lastError("b"), q.failures()}, "[running: its lease expired 1]")
	q.expireAll()
	q.Want(q.changeAll(queentype.JobAction{Filter: crashes, Cancel: true}, nil), "[1]")
	q.Want(q.failures(), 0)
	q.wantPending(0)
}

func bulkInAShareGroup(q topic) {
	q.produce(5)
	q.fetch("m", 5)
	q.expire()
	q.Want(q.matched(queentype.Filter{Error: "its lease expired"}), 5)
	start := q.step(queentype.JobAction{Cancel: true, DryRun: true})
	r := q.request("n", 2)
	r.RecordLimit = true
	q.send(r)
	q.Want(q.step(queentype.JobAction{Cancel: true, Cursor: start.Next}), queentype.BulkStep{Changed: 3, Skipped: 2})
	q.wantPending(2)
}

func bulkOfReplays(q jobs) {
	q.configure("retry_delay_ms = 3600000")
	q.push("0", "ab")
	q.failWith("0", queentype.AckDead, "dead")
	q.failWith("0", queentype.AckFailed, "down")
	q.Must(q.replay())
	before := q.now()
	q.failWith("0", queentype.AckFailed, "down")
	q.Want(q.matched(queentype.Filter{From: before}), 1)
	q.Want(q.changeAll(queentype.JobAction{Cancel: true}, nil), "[2]")
	q.wantPending(0)
	q.Want([]any{q.outcomes("ab"), q.letters()}, "[[finished:canceled finished:canceled] []]")
}

func bulkOfDeadLetters(q jobs) {
	ctx := q.T.Context()
	q.push("0", "abcde")
	for _, reason := range []string{"declined", "timeout", "declined"} {
		q.failWith("0", queentype.AckDead, reason)
	}
	cutoff := q.now()
	q.failWith("0", queentype.AckDead, "declined")
	declined := queentype.DeadQuery{Queue: q.name, Filter: queentype.Filter{Error: "declined", To: cutoff}}
	start, err := q.SelectDeadLetters(ctx, declined)
	q.Want([]any{start.Matched, err}, "[2 <nil>]")
	q.wantErr(enginetest.ErrorOf(q.PurgeDeadLetterPage(ctx, queentype.DeadQuery{Queue: q.name}, start.Next)), queentype.ErrInvalidRequest)
	declined.To = q.now() // as a relative time moves
	q.Want(fmt.Sprint(q.PurgeDeadLetterPage(ctx, declined, start.Next)), fmt.Sprint(queentype.BulkStep{Changed: 2}, nil))

	timeouts := queentype.DeadQuery{Queue: q.name, Filter: queentype.Filter{Error: "timeout"}}
	start, err = q.SelectDeadLetters(ctx, timeouts)
	q.failWith("0", queentype.AckDead, "timeout")
	q.Must(err, enginetest.ErrorOf(q.ReplayDeadLetterPage(ctx, timeouts, start.Next)))
	q.Want(q.letters(), "[3:d:0:declined 4:e:0:timeout]")
	q.pop(9, "b1")
}

func replayOfOneIDTwice(q jobs) {
	q.untilCompleted(true)
	q.kill("0", "a")
	q.kill("1", "a")
	q.kill("1", "b")
	q.Want(q.replayAll(), "[2 1]")
}

func cancelCoversAllStates(q jobs) {
	q.configure("retry_delay_ms = 3600000")
	q.push("1", "ab")
	q.failWith("1", queentype.AckFailed, "down")
	q.push("0", "cde")
	r := q.popRequest(1)
	r.Partition = "0"
	running := q.popWith(r, "c1")
	q.Want(q.step(queentype.JobAction{State: allStates, Cancel: true, DryRun: true}).States, queentype.JobCounts{Waiting: 3, Running: 1, Retrying: 1})
	q.Want(q.step(queentype.JobAction{State: allStates, Cancel: true, DryRun: true, Filter: queentype.Filter{Error: "down"}}).States, queentype.JobCounts{Retrying: 1})

	a := queentype.JobAction{State: allStates, Cancel: true, Filter: queentype.Filter{Partition: "0"}}
	q.Want(q.step(a), queentype.BulkStep{Changed: 3})
	q.Want(q.outcomes("abcde"), "[retrying: waiting: finished:canceled finished:canceled finished:canceled]")
	q.trim(3)
	q.forgetIDs()
	q.wantErr(q.elsewhere().settle(running, "c", queentype.AckCompleted), queentype.ErrJobCanceled)

	// It takes the jobs that have run since they were counted, but none that were pushed since.
	a = queentype.JobAction{State: allStates, Cancel: true}
	a.Cursor = q.step(queentype.JobAction{State: allStates, Cancel: true, DryRun: true}).Next
	q.retry("a")
	q.Want(len(enginetest.PopBatch(q.T, q.Broker, q.popRequest(1)).Messages), 1)
	q.push("1", "f")
	q.Want(q.step(a), queentype.BulkStep{Changed: 2})
	q.pop(9, "f1")
}

func retryCoversDeadJobs(q jobs) {
	q.configure("retry_delay_ms = 3600000")
	q.push("0", "ab")
	q.push("1", "c")
	q.failWith("0", queentype.AckDead, "declined")
	q.failWith("0", queentype.AckDead, "timeout")
	q.failWith("1", queentype.AckFailed, "timeout")
	a := queentype.JobAction{State: allStates, Filter: queentype.Filter{Error: "timeout"}}
	q.wantErr(enginetest.ErrorOf(q.tryStep(a)), queentype.ErrNeedsReplay)
	q.pop(9, "")
	a.MayReplay, a.DryRun = true, true
	start := q.step(a)
	q.Want([]any{start.Matched, start.States}, "[2 1 retrying, 1 dead]")
	a.DryRun, a.Cursor = false, start.Next
	q.Want(q.changeAll(a, func() {}), "[1 1]")
	q.Want(q.states("ac"), "a:dead:1/0:declined c:retrying:1/1:timeout")
	q.Want(q.changeAll(queentype.JobAction{State: queentype.JobDead, MayReplay: true}, nil), "[1]")
	q.Want([]any{q.outcomes("ab"), q.letters()}, "[[retrying: retrying:] []]")
}

func cancelOfABacklog(q jobs) {
	q.produce(600)
	q.Want(q.changeAll(queentype.JobAction{State: allStates, Cancel: true}, func() {}), "[250 250 100]")
	q.wantPending(0)
	q.pop(9, "")
	if !q.ordered {
		return
	}

	// Behind a job that stays, only so many can be canceled.
	q.configure("retry_delay_ms = 3600000")
	q.push("1", "ab")
	q.failWith("1", queentype.AckFailed, "down")
	q.Exec(`UPDATE cursors SET acked = ARRAY(SELECT generate_series(10, 9 + $2::bigint)) WHERE group_name = $1 AND next_offset = 0`, q.name, store.AckedMax)
	q.wantErr(enginetest.ErrorOf(q.tryStep(queentype.JobAction{State: queentype.JobWaiting, Cancel: true})), queentype.ErrPolicy)
	q.Want(q.outcomes("b"), "[waiting:]")
}

func cancelBeforeTheFirstPop(q topic) {
	q.push("0", "ab")
	step, err := q.ChangeJobs(q.T.Context(), queentype.JobAction{Queue: q.name, Cancel: true})
	q.Want([]any{step.Changed, strings.Contains(step.Note, "the default group was created"), err}, "[2 true <nil>]")
	q.push("0", "c")
	q.popWith(queentype.PopRequest{Queue: q.name, Batch: 9}, "c1")
}
