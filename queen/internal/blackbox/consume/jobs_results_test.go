//go:build long

package consume_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

func TestResults(t *testing.T) {
	t.Parallel()
	runReceiptCases(t, map[string]func(receipts){
		"stored": resultsAreStored, "only by the completing ack": onlyTheCompletingAckStores, "pop and transaction": resultsInPopsAndTransactions,
		"groups": resultsOfTwoGroups, "outlives the message": resultOutlivesItsMessage, "seek": seekHidesResults, "pushed again": resultOfAnIDPushedAgain,
		"replay": resultOfAReplay, "retention": oldResultsAreDeleted, "from SQL": resultsFromSQL, "beside an open transaction": resultBesideAnOpenTransaction,
		"one rule": oneRuleForResults,
	})
}

func resultAck(p queentype.Popped, id rune, result string) queentype.Ack {
	ack := ackOf(p, id, queentype.AckCompleted)
	ack.Result = []byte(result)
	return *ack
}

// ackWith completes a job with a result.
func (q topic) ackWith(p queentype.Popped, id rune, result string) error {
	return q.Ack(q.T.Context(), []queentype.Ack{resultAck(p, id, result)})[0].Err
}

// results describes the jobs with one-letter ids, as another broker sees them.
func (q topic) results(ids string) string {
	q.T.Helper()
	var words []string
	for _, id := range ids {
		j, err := q.other.Job(q.T.Context(), q.ref(string(id)))
		if errors.Is(err, queentype.ErrUnresolvable) {
			words = append(words, "unknown")
			continue
		}
		q.Must(err)
		words = append(words, fmt.Sprintf("%s=%s", j.State, j.Result))
	}
	return strings.Join(words, " ")
}

// completeWith calls the SQL function for the first message of a batch. expression has the result as $4.
func (a attempt) completeWith(p queentype.Popped, expression string, result any) string {
	a.q.T.Helper()
	return a.call("SELECT complete($1, $2, $3, "+expression+")", p.LeaseID.String(), p.PartitionID, p.Messages[0].Offset, result)
}

func resultsAreStored(q receipts) {
	const exact = `{"z": 123456789012345678901234567890.0, "a": "\u0000<é>", "a": 1e400}`
	q.push("0", "abcde")
	p := q.pop(9, "a1 b1 c1 d1 e1")
	q.Must(q.settle(p, "a", queentype.AckCompleted), q.ackWith(p, 'b', "null"))
	q.Want(q.rows("job_results"), 0)
	q.Must(q.ackWith(p, 'e', exact), q.elsewhere().ackWith(p, 'c', "3"))
	q.Want(q.results("abcde"), "finished= finished= finished=3 running= finished="+exact)
}

func onlyTheCompletingAckStores(q receipts) {
	q.push("0", "abcdef")
	p := q.pop(9, "a1 b1 c1 d1 e1 f1")
	q.Must(q.ackWith(p, 'a', "1"), q.settle(p, "c", queentype.AckCompleted), q.settle(p, "d", queentype.AckDead))
	q.cancel("e")
	for _, id := range "acde" {
		_ = q.ackWith(p, id, "2") // whether a repeat is refused depends on the kind of group
	}
	q.Ack(q.T.Context(), []queentype.Ack{resultAck(p, 'b', "2"), *ackOf(p, 'b', queentype.AckDead)})
	q.lose(p)
	q.wantErr(q.ackWith(p, 'f', "2"), queentype.ErrLeaseLost)
	q.Must(q.settle(q.pop(9, "f2"), "f", queentype.AckCompleted))
	q.Want([]any{q.results("abcdef"), q.rows("job_results")}, "[finished=1 dead= finished= dead= finished= finished= 1]")
}

func resultsInPopsAndTransactions(q receipts) {
	q.push("0", "abc")
	r := q.popRequest(1)
	r.Acks = &queentype.PopAcks{Acks: []queentype.Ack{resultAck(q.pop(1, "a1"), 'a', "1")}}
	ack := resultAck(q.popWith(r, "b1"), 'b', "2")
	transact := func(id string) error {
		return enginetest.Transact(q.T, q.Broker, queentype.Transaction{Operations: []queentype.Operation{
			{Ack: &ack}, enginetest.PushOp(enginetest.Msg(q.name+"-next", "", id, "1")),
		}}).Err
	}
	q.Must(q.Push(q.T.Context(), []queentype.Message{enginetest.Msg(q.name+"-next", "", "taken", "1")})[0].Err)
	q.Want([]any{transact("taken") != nil, q.rows("job_results")}, "[true 1]")
	q.Must(transact("free"))
	q.Want(q.results("abc"), "finished=1 finished=2 waiting=")
}

func resultsOfTwoGroups(q receipts) {
	q.push("0", "a")
	r, ref := q.popRequest(1), q.ref("a")
	r.Group, ref.Group = q.name+"-2", q.name+"-2"
	q.Must(q.ackWith(q.pop(1, "a1"), 'a', "1"), q.ackWith(q.popWith(r, "a1"), 'a', "2"))
	q.trim(1)
	q.forgetIDs()
	j, err := q.Job(q.T.Context(), ref)
	q.Want([]any{q.results("a"), string(j.Result), err}, "[finished=1 2 <nil>]")
}

func resultOutlivesItsMessage(q receipts) {
	q.push("0", "abc")
	p := q.pop(9, "a1 b1 c1")
	q.Must(q.ackWith(p, 'a', "1"), q.settle(p, "b", queentype.AckCompleted))
	q.topic.purge(0, queentype.ToLogEnd, time.Time{})
	q.Must(q.ackWith(p, 'c', "3"))
	q.forgetIDs()
	q.seekTo(queentype.SeekTo{Start: true}) // it runs none of them again
	q.Want([]any{q.results("abc"), q.outcomes("ac"), q.cancel("a")}, "[finished=1 unknown finished=3 [finished:completed finished:completed] finished]")
	ref := q.ref("a")
	ref.Partition = "1"
	q.wantErr(enginetest.ErrorOf(q.Job(q.T.Context(), ref)), queentype.ErrUnresolvable)
	ref.Partition, ref.Offset = "0", new(int64(2))
	q.wantErr(enginetest.ErrorOf(q.Job(q.T.Context(), ref)), queentype.ErrUnresolvable)
	enginetest.Schedule(q.T, q.Broker, queentype.TimerOp{Queue: q.name, Key: "again", ID: []byte("a"), Payload: []byte("1"), Delay: time.Hour})
	q.wantErr(enginetest.ErrorOf(q.Job(q.T.Context(), q.ref("a"))), queentype.ErrStillTimer)
}

func seekHidesResults(q receipts) {
	q.push("0", "abc")
	p := q.pop(9, "a1 b1 c1")
	q.Must(q.ackWith(p, 'a', "1"), q.ackWith(p, 'b', "1"), q.ackWith(p, 'c', "1"))
	q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "0", queentype.SeekTo{Offset: new(int64(1))})))
	q.Want(q.results("abc"), "finished=1 waiting= waiting=")
	p = q.pop(9, "b1 c1")
	q.Must(q.settle(p, "b", queentype.AckCompleted), q.ackWith(p, 'c', "2"))
	q.Want(q.results("abc"), "finished=1 finished= finished=2")

	q.Must(q.DeleteGroupOffsets(q.T.Context(), queentype.GroupDeletion{Group: q.name, Queue: q.name}))
	q.Must(q.settle(q.pop(9, "a1 b1 c1"), "abc", queentype.AckCompleted))
	q.Want(q.results("abc"), "finished= finished= finished=")
	q.trim(3)
	q.forgetIDs()
	q.Want(q.results("abc"), "unknown unknown unknown")
}

func resultOfAnIDPushedAgain(q receipts) {
	q.merge(queentype.OptionsPatch{DedupWindowSeconds: new(0)})
	q.push("0", "a")
	q.Must(q.ackWith(q.pop(1, "a1"), 'a', "1"))
	q.push("0", "a")
	q.Want(q.results("a"), "waiting=")
	q.Must(q.ackWith(q.pop(1, "a1"), 'a', "2"))
	q.Want(q.results("a"), "finished=2")
	q.trim(2)
	q.forgetIDs()
	first := q.ref("a")
	first.Partition, first.Offset = "0", new(int64(0))
	j, err := q.Job(q.T.Context(), first)
	q.Want([]any{q.results("a"), string(j.Result), err}, "[finished=2 1 <nil>]")
}

func resultOfAReplay(q receipts) {
	q.push("0", "ab")
	q.Must(q.settle(q.pop(9, "a1 b1"), "ab", queentype.AckDead))
	q.trim(2)
	q.Must(q.replay())
	p := q.pop(9, "a1 b1")
	q.Must(q.ackWith(p, 'a', "1"))
	_ = q.ackWith(p, 'a', "2")
	q.forgetIDs()
	q.Want(q.results("ab"), "finished=1 running=")
}

func oldResultsAreDeleted(q receipts) {
	q.push("0", "ab")
	p := q.pop(9, "a1 b1")
	q.Must(q.ackWith(p, 'a', "1"), q.ackWith(p, 'b', "2"))
	q.Exec(`UPDATE job_results SET stored_at = stored_at - interval '2 hours' WHERE group_name = $1 AND record_offset = 0`, q.name)
	q.Exec(`INSERT INTO job_results SELECT partition_id, 100 + n, queue_id, stored_at, id_hash, generation, from_sql, group_name, result
		FROM job_results, generate_series(1, 2500) n WHERE group_name = $1 AND record_offset = 0`, q.name)
	q.Must(q.Receipts.PurgeResults(q.T.Context()))
	q.Want([]any{q.results("ab"), q.rows("job_results")}, "[finished=1 finished=2 2502]")

	q.merge(queentype.OptionsPatch{ResultRetentionSeconds: new(3600)})
	q.Want(q.results("ab"), "finished= finished=2")
	q.Exec(`SELECT results_purge(0, 1000)`)
	q.Want(q.rows("job_results"), 1502)
	q.Must(q.Receipts.PurgeResults(q.T.Context()))
	q.Want([]any{q.results("ab"), q.rows("job_results")}, "[finished= finished=2 1]")

	q.Must(enginetest.ErrorOf(q.DeleteQueue(q.T.Context(), queentype.QueueRef{Name: q.name})))
	q.Must(q.Receipts.PurgeResults(q.T.Context()))
	q.Want(q.rows("job_results"), 0)
}

func resultsFromSQL(q receipts) {
	q.push("0", "abcde")
	commit := func(id, expression string, result any) queentype.Popped {
		p, a := q.pop(1, id+"1"), q.open(pgx.Serializable)
		q.Want(a.completeWith(p, expression, result), accepted)
		a.commit()
		return p
	}
	commit("a", "$4", ` {"b": 1,  "a": "\u0000"}`) // no ack follows, so the sweep reads its id
	q.sweep()
	q.ackCommitted(commit("b", "$4::jsonb", `{"b":1,"a":2}`), "b")
	q.ackCommitted(commit("c", "$4::json", nil), "c")

	p, rolledBack := q.pop(1, "d1"), q.open(pgx.ReadCommitted)
	q.Want(rolledBack.completeWith(p, "$4", "4"), accepted)
	rolledBack.rollBack()
	q.Want(q.open(pgx.ReadCommitted).completeWith(p, "$4::integer", 4), "42804")
	q.lose(p)
	q.Want(q.open(pgx.ReadCommitted).completeWith(p, "$4", "4"), leaseLost)
	q.Want(q.open(pgx.ReadCommitted).call("SELECT complete('typo', 1, 1, '1')"), "22023")
	q.Must(q.settle(q.pop(1, "d2"), "d", queentype.AckCompleted))

	q.trim(4)
	q.forgetIDs()
	q.Want(q.results("abcd"), `finished={"b": 1,  "a": "\u0000"} finished={"a": 2, "b": 1} unknown unknown`)
}

func resultBesideAnOpenTransaction(q receipts) {
	q.push("0", "a")
	p, open := q.pop(1, "a1"), q.open(pgx.ReadCommitted)
	q.Want(open.completeWith(p, "$4", "1"), accepted)
	q.lose(p)
	q.Must(q.ackWith(q.pop(1, "a2"), 'a', "2"))
	q.Want(q.results("a"), "finished=2")
	open.commit()
	q.Want(q.results("a"), "finished=1")
}

// The rule is written in Go and in SQL.
func oneRuleForResults(q receipts) {
	q.push("0", "a")
	p := q.pop(1, "a1")
	const bytesMax = 64 << 10
	nested := func(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }
	quoted := func(text string, n int) string { return `"` + strings.Repeat(text, n) + `"` }
	for result, valid := range map[string]bool{
		quoted("x", bytesMax-2): true, quoted("x", bytesMax-1): false, quoted("é", bytesMax/2): false,
		nested(500): true, nested(501): false, nested(30_000): false, "[" + strings.Repeat("{},", 600) + "1]": true, quoted(`\"[`, 600): true,
		`"\ud800"`: true, "1e999999": true, "text": false, "1 2": false, `{"a":}`: false, " ": false,
		"1" + strings.Repeat(" ", 2*bytesMax): false, // its length is checked before it is trimmed, which takes much memory
	} {
		a := q.open(pgx.ReadCommitted)
		inSQL := a.completeWith(p, "$4", result) == accepted
		if inSQL {
			a.rollBack()
		}
		ack := resultAck(p, 'a', result)
		if inGo := ack.CheckResult() == nil; inGo != valid || inSQL != valid {
			q.T.Errorf("%.40s with %d bytes: valid in Go %t, in SQL %t", result, len(result), inGo, inSQL)
		}
	}
	failed, receipt := resultAck(p, 'a', "1"), resultAck(p, 'a', "1")
	failed.Status, receipt.Receipt = queentype.AckFailed, true
	for _, got := range q.Ack(q.T.Context(), []queentype.Ack{failed, receipt, resultAck(p, 'a', "text"), resultAck(p, 'a', "\"\xff\"")}) {
		q.wantErr(got.Err, queentype.ErrInvalidRequest)
	}
	q.Must(q.ackWith(p, 'a', "1"))
}

func TestWaitingForAJob(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){
		"ends": waitEndsWithTheJob, "time is up": waitTimesOut, "unpublished": waitForUnpublishedJobs, "deleted queue": waitInADeletedQueue,
	})
}

// awaitJob starts a wait at the other broker. The function that it returns describes the response.
func (q topic) awaitJob(id string) func() string {
	done := make(chan string, 1)
	ctx := q.T.Context()
	go func() {
		j, err := q.other.AwaitJob(ctx, q.ref(id), time.Minute)
		if err != nil {
			done <- err.Error()
		} else {
			done <- fmt.Sprintf("%s:%s=%s", j.State, j.Outcome, j.Result)
		}
	}()
	return func() string {
		select {
		case got := <-done:
			return got
		case <-time.After(30 * time.Second):
			return "still waiting"
		}
	}
}

func (q topic) awaitWaiting(n int) {
	q.T.Helper()
	q.await("the requests wait", func() bool { return q.other.Control.Waiting() == n })
}

func waitEndsWithTheJob(q jobs) {
	q.merge(queentype.OptionsPatch{DedupWindowSeconds: new(0), RetryDelayMs: new(int64(0))})
	q.push("0", "abcd")
	a, again, b, c, d := q.awaitJob("a"), q.awaitJob("a"), q.awaitJob("b"), q.awaitJob("c"), q.awaitJob("d")
	q.awaitWaiting(5)
	q.cancel("d")
	q.Want(d(), "finished:canceled=")
	q.Must(q.settle(q.pop(3, "a1 b1 c1"), "abc", queentype.AckFailed))
	p := q.pop(3, "a2 b2 c2")
	q.push("0", "a")
	q.Must(q.ackWith(p, 'a', "1"), q.settle(p, "b", queentype.AckDead))
	q.Want([]any{a(), again(), b()}, "[finished:completed=1 finished:completed=1 dead:=]")
	q.awaitWaiting(1)
	q.Must(q.settle(p, "c", queentype.AckCompleted))
	q.Want([]any{c(), q.awaitJob("c")(), q.other.Control.Waiting()}, "[finished:completed= finished:completed= 0]")
}

func waitTimesOut(q jobs) {
	q.push("0", "a")
	j, err := q.other.AwaitJob(q.T.Context(), q.ref("a"), 50*time.Millisecond)
	q.Want([]any{j.State, err}, "[waiting <nil>]")
	q.wantErr(enginetest.ErrorOf(q.other.AwaitJob(q.T.Context(), q.ref("typo"), time.Hour)), queentype.ErrUnresolvable)
	ctx, cancel := context.WithTimeout(q.T.Context(), 200*time.Millisecond)
	defer cancel()
	q.Want([]any{enginetest.ErrorOf(q.other.AwaitJob(ctx, q.ref("a"), time.Hour)) != nil, q.other.Control.Waiting()}, "[true 0]")
}

func waitForUnpublishedJobs(q jobs) {
	q.repeatTasks("outbox", "timers")
	q.Exec(`SELECT push($1, '1', transaction_id => 'a', partition_name => '0')`, q.name)
	a := q.awaitJob("a")
	enginetest.Schedule(q.T, q.Broker,
		queentype.TimerOp{Queue: q.name, Key: "soon", ID: []byte("b"), Partition: "0", Payload: []byte("1"), Delay: 300 * time.Millisecond},
		queentype.TimerOp{Queue: q.name, Key: "late", ID: []byte("c"), Payload: []byte("1"), Delay: time.Hour})
	b, c := q.awaitJob("b"), q.awaitJob("c")
	q.wantErr(enginetest.ErrorOf(q.other.AwaitJob(q.T.Context(), q.ref("c"), 50*time.Millisecond)), queentype.ErrStillTimer)
	inNewPartition := q.ref("c")
	inNewPartition.Partition = "new"
	q.wantErr(enginetest.ErrorOf(q.AwaitJob(q.T.Context(), inNewPartition, 50*time.Millisecond)), queentype.ErrStillTimer)
	q.awaitWaiting(2)
	for range 2 {
		p := enginetest.PopBatch(q.T, q.Broker, queentype.PopRequest{Queue: q.name, Group: q.name, Wait: time.Minute})
		q.Must(q.ackWith(p, rune(p.Messages[0].TransactionID[0]), "1"))
	}
	q.Want([]any{a(), b()}, "[finished:completed=1 finished:completed=1]")
	q.push("0", "c") // an hour before its timer
	q.awaitWaiting(1)
	q.cancel("c")
	q.Want(c(), "finished:canceled=")
}

func waitInADeletedQueue(q jobs) {
	q.push("0", "a")
	a := q.awaitJob("a")
	q.awaitWaiting(1)
	q.Must(enginetest.ErrorOf(q.DeleteQueue(q.T.Context(), queentype.QueueRef{Name: q.name})))
	q.Want(strings.HasPrefix(a(), queentype.ErrUnknownQueue.Error()), true)
}

func TestAJobSaysWhyItHasNoResult(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){"an ack": func(q jobs) {
		q.push("0", "ab")
		p := q.pop(9, "a1 b1")
		a, b := ackOf(p, 'a', queentype.AckCompleted), ackOf(p, 'b', queentype.AckCompleted)
		a.Reason, b.Reason, b.Result = `a "set"`+strings.Repeat("é", 1000), "ignored", []byte("1")
		q.Ack(q.T.Context(), []queentype.Ack{*a, *b})
		for id, want := range map[string]string{"a": `completed  a "set"` + strings.Repeat("é", 246), "b": "completed 1 "} {
			j, err := q.Job(q.T.Context(), q.ref(id))
			q.Must(err)
			q.Want(fmt.Sprintf("%s %s %s", j.Outcome, j.Result, j.ResultError), want)
		}
	}})
}

func TestAPendingTimerHidesTheEndedJobOfItsID(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){"a wait": func(q jobs) {
		ctx := q.T.Context()
		q.merge(queentype.OptionsPatch{DedupWindowSeconds: new(3600)})
		q.push("0", "a")
		q.Must(q.ackWith(q.pop(1, "a1"), 'a', `"old"`))
		schedule := func(op queentype.TimerOp) {
			op.Queue, op.Key, op.ID, op.Partition, op.Payload = q.name, "again", []byte("a"), "0", []byte("1")
			enginetest.Schedule(q.T, q.Broker, op)
		}
		schedule(queentype.TimerOp{Delay: 30 * time.Minute}) // it will be a duplicate
		q.Want(q.outcomes("a"), "[finished:completed]")
		q.merge(queentype.OptionsPatch{DedupUntilCompleted: new(true)})
		schedule(queentype.TimerOp{Every: 30 * time.Minute})
		q.Want(q.outcomes("a"), "[finished:completed]")

		schedule(queentype.TimerOp{Delay: 30 * time.Minute})
		q.wantErr(enginetest.ErrorOf(q.Job(ctx, q.ref("a"))), queentype.ErrStillTimer)
		q.wantErr(enginetest.ErrorOf(q.AwaitJob(ctx, q.ref("a"), 10*time.Millisecond)), queentype.ErrStillTimer)
		awaited := q.awaitJob("a")
		schedule(queentype.TimerOp{Delay: time.Millisecond})
		enginetest.UntilFired(q.T, q.Broker, q.name)
		q.Must(q.ackWith(enginetest.PopBatch(q.T, q.Broker, queentype.PopRequest{Queue: q.name, Group: q.name, Wait: time.Minute}), 'a', `"new"`))
		q.Want(awaited(), `finished:completed="new"`)
	}})
}
