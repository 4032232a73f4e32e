//go:build long

package consume_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// jobs is a topic whose group is of one kind.
type jobs struct {
	topic
	ordered bool
}

// runForBothKinds runs each case for an ordered and an unordered group.
func runForBothKinds(t *testing.T, cases map[string]func(jobs)) {
	t.Helper()
	all := map[string]func(topic){}
	for name, run := range cases {
		for kind, ordered := range map[string]bool{"ordered": true, "unordered": false} {
			all[name+" "+kind] = func(q topic) {
				j := jobs{q, ordered}
				j.pop(1, "") // creates the group
				run(j)
			}
		}
	}
	runCases(t, all)
}

func (q jobs) elsewhere() jobs { return jobs{q.topic.elsewhere(), q.ordered} }

func (q jobs) popRequest(batch int) queentype.PopRequest {
	return queentype.PopRequest{Queue: q.name, Group: q.name, Batch: batch, Partitions: 2, Ordered: &q.ordered}
}

func (q jobs) pop(batch int, want string) queentype.Popped {
	q.T.Helper()
	return q.popWith(q.popRequest(batch), want)
}

// byKind chooses an expectation.
func (q jobs) byKind(ordered, unordered string) string {
	if q.ordered {
		return ordered
	}
	return unordered
}

func (q topic) ref(id string) queentype.JobRef {
	return queentype.JobRef{Queue: q.name, Group: q.name, ID: []byte(id)}
}

// jobText has a job's id and state, its attempts and failures, its error, and its delay in hours.
func jobText(j *queentype.Job) string {
	text := fmt.Sprintf("%s:%s", j.ID, j.State)
	if j.Attempts > 0 {
		text += fmt.Sprintf(":%d/%d", j.Attempts, j.Failures)
	}
	if j.LastError != "" {
		text += ":" + j.LastError
	}
	if !j.NextRun.IsZero() {
		text += fmt.Sprintf(":in %.0fh", math.Abs(time.Until(j.NextRun).Hours()))
	}
	return text
}

// states describes the jobs with one-letter ids.
func (q topic) states(ids string) string {
	q.T.Helper()
	var words []string
	for _, id := range ids {
		j, err := q.Job(q.T.Context(), q.ref(string(id)))
		q.Must(err)
		q.Want(j.LeaseEnd.IsZero(), j.State != queentype.JobRunning)
		words = append(words, jobText(&j))
	}
	return strings.Join(words, " ")
}

// listed describes the jobs in a state, which it reads in pages of two.
func (q topic) listed(state queentype.JobState) string {
	q.T.Helper()
	var words []string
	for query, total := (queentype.JobQuery{Queue: q.name, Group: q.name, State: state, Limit: 2}), 0; ; {
		page, err := q.Jobs(q.T.Context(), query)
		q.Must(err)
		total = max(total, page.Total)
		for i := range page.Jobs {
			words = append(words, jobText(&page.Jobs[i]))
		}
		if page.Next == "" {
			q.Want(total, len(words))
			return strings.Join(words, " ")
		}
		query.Cursor = page.Next
	}
}

// changed describes a change as the earlier state, and the new one if there was a change.
func (q topic) changed(c queentype.JobChange, err error) string {
	q.T.Helper()
	q.Must(err)
	if !c.Changed {
		q.Want(c.Note != "", true)
		return string(c.Was)
	}
	return fmt.Sprintf("%s>%s", c.Was, c.Job.State)
}

func (q topic) cancel(id string) string {
	q.T.Helper()
	return q.changed(q.CancelJob(q.T.Context(), q.ref(id)))
}

func (q topic) retry(id string) string {
	q.T.Helper()
	return q.changed(q.RetryJob(q.T.Context(), q.ref(id)))
}

func (q topic) merge(p queentype.OptionsPatch) {
	p.Merge, p.Converting = true, true // the groups keep their order
	q.Must(enginetest.ErrorOf(q.Configure(q.T.Context(), q.name, p)))
}

// forgetIDs removes all stored ids from the index, as their expiry does.
func (q topic) forgetIDs() {
	q.Exec(`UPDATE log_partitions p SET txns_start = COALESCE((SELECT max(end_offset) + 1 FROM log_txns WHERE partition_id = p.id), 0)
		WHERE queue_id = (SELECT id FROM queues WHERE name = $1)`, q.name)
	q.Exec(`UPDATE log_txns t SET hashes = array_fill('00000000-0000-0000-0000-000000000000'::uuid, ARRAY[cardinality(hashes)])
		WHERE queue_id = (SELECT id FROM queues WHERE name = $1)`, q.name)
}

func TestJobsByID(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){
		"states": jobStates, "retry": retryEndsTheDelay, "last error": letterKeepsLastError, "expired id": idsOutsideTheIndex,
		"copies": copiesOfAnID, "groups": jobsOfOtherGroups, "delay": delayedJob, "metrics": failingJobs,
	})
}

func jobStates(q jobs) {
	q.merge(queentype.OptionsPatch{RetryDelayMs: new(2 * hourMs)})
	q.push("0", "abcdef")
	q.Want(q.states("af"), "a:waiting f:waiting")
	p := q.pop(5, "a1 b1 c1 d1 e1")
	q.Must(q.settle(p, "a", queentype.AckCompleted), q.settle(p, "b", queentype.AckDead))
	q.Want(q.elsewhere().states("abcf"), "a:finished b:dead:1/0:why c:running:1/0 f:waiting")
	q.Want(q.listed(queentype.JobRunning), "c:running:1/0 d:running:1/0 e:running:1/0")
	q.Must(q.settle(p, "ce", queentype.AckFailed))
	q.Want(q.listed(queentype.JobRetrying), "c:retrying:1/1:why:in 2h e:retrying:1/1:why:in 2h")
	q.Want(q.states("df"), q.byKind("d:waiting:in 2h f:waiting:in 2h", "d:running:1/0 f:waiting"))
	q.Want(q.listed(queentype.JobRunning), q.byKind("", "d:running:1/0"))

	q.trim(2)
	q.Want(q.states("ab"), "a:finished b:dead:1/0:why")
	q.forgetIDs()
	q.Want(q.states("b"), "b:dead:1/0:why")
	q.wantErr(enginetest.ErrorOf(q.Job(q.T.Context(), q.ref("a"))), queentype.ErrUnresolvable)
	q.wantErr(enginetest.ErrorOf(q.Jobs(q.T.Context(), queentype.JobQuery{Queue: q.name, Group: q.name, State: queentype.JobFinished})), queentype.ErrInvalidRequest)
}

func retryEndsTheDelay(q jobs) {
	q.merge(queentype.OptionsPatch{RetryDelayMs: new(2 * hourMs)})
	q.push("0", "a")
	q.push("1", "b")
	q.Want(q.retry("a"), "waiting")
	for _, partition := range []string{"0", "1"} {
		r := q.popRequest(1)
		r.Partition = partition
		enginetest.AckAll(q.T, q.Broker, enginetest.PopBatch(q.T, q.Broker, r), queentype.AckFailed)
	}
	q.pop(9, "")
	q.Want(q.elsewhere().retry("a"), "retrying>retrying")
	p := q.pop(9, "a2")
	q.Want(q.retry("a"), "running")
	q.Must(q.settle(p, "a", queentype.AckFailed))
	q.Want(q.retry("a"), "retrying>retrying")
	q.Want(q.states("a"), "a:retrying:2/2:why")
	q.Must(q.settle(q.pop(9, "a3"), "a", queentype.AckCompleted))
	q.Want([]any{q.retry("a"), q.listed(queentype.JobRetrying) != ""}, "[finished true]") // b still waits
}

func letterKeepsLastError(q jobs) {
	q.merge(queentype.OptionsPatch{MaxDeliveries: new(2), RetryDelayMs: new(hourMs)})
	for i, end := range []func(p queentype.Popped, id rune){
		func(p queentype.Popped, id rune) { q.Must(q.settle(p, string(id), queentype.AckRetry)) },
		func(p queentype.Popped, _ rune) { enginetest.ExpireLease(q.T, q.Broker, p) },
		func(p queentype.Popped, id rune) {
			ack := ackOf(p, id, queentype.AckFailed)
			ack.Reason = ""
			q.Must(q.Ack(q.T.Context(), []queentype.Ack{*ack})[0].Err)
		},
	} {
		id := string(rune('a' + i))
		q.push("0", id)
		q.Must(q.settle(q.pop(9, id+"1"), id, queentype.AckFailed))
		q.retry(id)
		end(q.pop(9, id+"2"), rune(id[0]))
		q.await("the dead letter", func() bool { q.pop(9, ""); return len(q.letters()) == i+1 })
	}
	limit := "not completed after 2 deliveries" + q.byKind(" (maxDeliveries is 2)", "") + "; last error: "
	const expired = "its lease expired; earlier error: why"
	q.Want(q.letters(), []string{"0:a:1:" + limit + "why", "1:b:1:" + limit + expired, "2:c:2:why"})
	q.Want(q.states("b"), "b:dead:2/1:"+limit+expired)
}

func idsOutsideTheIndex(q jobs) {
	q.merge(queentype.OptionsPatch{RetryDelayMs: new(hourMs)})
	q.push("0", "abc")
	p := q.pop(2, "a1 b1")
	q.Must(q.settle(p, "a", queentype.AckCompleted), q.settle(p, "b", queentype.AckFailed))
	q.push("1", "de")
	q.pop(1, q.byKind("d1", "c1"))
	want := q.states("abcde")
	q.forgetIDs()
	q.Want(q.states("abcde"), want)
	q.Want([]any{q.cancel("e"), q.retry("b"), q.states("e")}, "[waiting>finished retrying>retrying e:finished]")

	// A newer copy that has finished does not hide the one that has not.
	q.push("0", "b")
	newer := q.ref("b")
	newer.Partition, newer.Offset = "0", new(int64(3))
	q.Want([]any{q.changed(q.CancelJob(q.T.Context(), newer)), q.states("b")}, "[waiting>finished b:retrying:1/1:why]")
	q.forgetIDs()
	q.push("1", "b") // nor does one in another partition
	newer.Partition, newer.Offset = "1", new(int64(2))
	q.Want(q.changed(q.CancelJob(q.T.Context(), newer)), "waiting>finished")
	q.wantErr(enginetest.ErrorOf(q.Job(q.T.Context(), q.ref("b"))), queentype.ErrInvalidRequest)
}

func copiesOfAnID(q jobs) {
	ctx := q.T.Context()
	q.merge(queentype.OptionsPatch{DedupWindowSeconds: new(0)})
	q.push("0", "aab")
	q.push("1", "b")
	for id, want := range map[string]string{"a": "at the offsets 0, 1; name the partition and offset", "b": `partitions "0", "1"; name the partition`} {
		_, err := q.CancelJob(ctx, q.ref(id))
		q.wantErr(err, queentype.ErrInvalidRequest)
		q.Want(strings.HasSuffix(err.Error(), want), true)
	}
	ref := q.ref("b")
	ref.Partition = "1"
	q.Want(q.changed(q.CancelJob(ctx, ref)), "waiting>finished")
	ref.Partition, ref.Offset = "0", new(int64(1))
	q.wantErr(enginetest.ErrorOf(q.CancelJob(ctx, ref)), queentype.ErrUnresolvable) // that is a

	// The ack for a canceled copy does not settle the other.
	p := q.pop(2, "a1")
	ref.ID, ref.Offset = []byte("a"), new(int64(0))
	q.Want(q.changed(q.CancelJob(ctx, ref)), "running>finished")
	other := q.popWith(queentype.PopRequest{Queue: q.name, Partition: "0", Group: q.name}, "a1")
	q.wantErr(q.settle(p, "a", queentype.AckCompleted), queentype.ErrJobCanceled)
	q.Want(q.states("a"), "a:running:1/0")
	q.Must(q.settle(other, "a", queentype.AckDead))
	q.Want(q.states("a"), "a:dead:1/0:why")
}

func jobsOfOtherGroups(q jobs) {
	ctx := q.T.Context()
	q.push("0", "ab")
	for _, group := range []string{"", "typo"} {
		q.wantErr(enginetest.ErrorOf(q.CancelJob(ctx, queentype.JobRef{Queue: q.name, Group: group, ID: []byte("a")})), queentype.ErrUnknownGroup)
		q.wantErr(enginetest.ErrorOf(q.PauseGroup(ctx, group, q.name, true)), queentype.ErrUnknownGroup)
	}
	kafka := q.name + "-kafka"
	q.Must(enginetest.ErrorOf(q.CommitOffsets(ctx, kafka, store.Fence{}, []queentype.Cursor{{Partition: q.at(0), Offset: 1, Epoch: -1}})))
	for id, want := range map[string]queentype.JobState{"a": queentype.JobFinished, "b": queentype.JobWaiting} {
		j, err := q.Job(ctx, queentype.JobRef{Queue: q.name, Group: kafka, ID: []byte(id)})
		q.Want([]any{j.State, err}, []any{want, nil})
	}
	q.wantErr(enginetest.ErrorOf(q.CancelJob(ctx, queentype.JobRef{Queue: q.name, Group: kafka, ID: []byte("b")})), queentype.ErrGroupType)
	q.wantErr(enginetest.ErrorOf(q.PauseGroup(ctx, kafka, q.name, true)), queentype.ErrGroupType)

	// The default group stands for the workers of a queue that has had none.
	fresh := q.name + "-fresh"
	q.Must(enginetest.ErrorOf(q.Configure(ctx, fresh, queentype.OptionsPatch{Order: new(queentype.OrderOf(!q.ordered, false))})))
	q.Must(q.Push(ctx, []queentype.Message{enginetest.Msg(fresh, "p", "x", "x")})[0].Err, q.Push(ctx, []queentype.Message{enginetest.Msg(fresh, "p", "y", "y")})[0].Err)
	change, err := q.CancelJob(ctx, queentype.JobRef{Queue: fresh, ID: []byte("y")})
	q.Want([]any{q.changed(change, err), strings.Contains(change.Note, "the default group was created")}, "[waiting>finished true]")
	q.Want(q.elsewhere().popWith(queentype.PopRequest{Queue: fresh, Batch: 9}, "x1").Unordered, !q.ordered)
}

func delayedJob(q jobs) {
	q.merge(queentype.OptionsPatch{DelaySeconds: new(3 * 3600)})
	q.push("0", "a")
	q.Want([]any{q.states("a"), q.retry("a"), q.cancel("a"), q.lag()[1]}, "[a:waiting:in 3h waiting waiting>finished 0]")
}

func failingJobs(q jobs) {
	failing := func() string {
		all, err := q.DB.FailingJobs(q.T.Context())
		q.Must(err)
		for _, f := range all {
			if f.Group == q.name {
				return fmt.Sprint(f.Jobs, f.FailuresMax)
			}
		}
		return ""
	}
	q.merge(queentype.OptionsPatch{RetryDelayMs: new(hourMs)})
	q.push("0", "abc")
	p := q.pop(9, "a1 b1 c1")
	q.Must(q.settle(p, "c", queentype.AckCompleted))
	q.Want(failing(), "")
	q.Must(q.settle(p, "ab", queentype.AckFailed))
	q.retry("a")
	p = q.pop(1, "a2")
	q.Want(failing(), "2 1") // also while it runs again
	q.Must(q.settle(p, "a", queentype.AckFailed))
	q.Want(failing(), "2 2")
	q.Want([]any{q.cancel("a"), failing(), q.cancel("b"), failing()}, "[retrying>finished 1 1 retrying>finished ]")
}
