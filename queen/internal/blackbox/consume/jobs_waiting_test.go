//go:build long

package consume_test

import (
	"fmt"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

// The model test compares the list with the state of each job. These cases need size or Kafka's features.
func TestWaitingJobsAreListed(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){"states": onlyWaitingJobsAreListed})
	runCases(t, map[string]func(topic){
		"no group": waitingWithoutAGroup, "key backlog": waitingForAKey, "many retries": waitingBehindRetries, "many partitions": waitingBehindPartitions,
	})
}

// waitingPage describes a page as its jobs, its total, whether that is capped, and its next cursor.
func (q topic) waitingPage(group, cursor string) string {
	q.T.Helper()
	page, err := q.Jobs(q.T.Context(), queentype.JobQuery{Queue: q.name, Group: group, State: queentype.JobWaiting, Cursor: cursor, Limit: 2})
	q.Must(err)
	var places []string
	for _, j := range page.Jobs {
		places = append(places, fmt.Sprintf("%s/%d", j.Partition, j.Offset))
	}
	return fmt.Sprintf("%v %d %t %q", places, page.Total, page.TotalCapped, page.Next)
}

func onlyWaitingJobsAreListed(q jobs) {
	q.merge(queentype.OptionsPatch{RetryDelayMs: new(hourMs)})
	q.push("0", "abcdefg")
	p := q.pop(3, "a1 b1 c1")
	q.push("1", "hi")
	q.cancel("e")
	q.Want(q.listed(queentype.JobWaiting), "d:waiting f:waiting g:waiting h:waiting i:waiting")
	for partition, want := range map[string]int{"0": 3, "1": 2} {
		page, err := q.Jobs(q.T.Context(), queentype.JobQuery{Queue: q.name, Group: q.name, State: queentype.JobWaiting, Filter: queentype.Filter{Partition: partition}})
		q.Must(err)
		q.Want([]any{len(page.Jobs), page.Total, page.Jobs[0].Partition}, []any{want, want, partition})
	}
	q.Must(q.settle(p, "a", queentype.AckCompleted), q.settle(p, "b", queentype.AckDead), q.settle(p, "c", queentype.AckFailed))
	q.Want(q.elsewhere().listed(queentype.JobWaiting), q.states("dfghi"))
	q.trim(6)
	q.Want(q.listed(queentype.JobWaiting), "g:waiting h:waiting i:waiting")
}

func waitingWithoutAGroup(q topic) {
	q.Want(q.waitingPage("", ""), `[] 0 false ""`)
	q.push("1", "ab")
	q.push("0", "c")
	q.Want(q.waitingPage("", ""), `[0/0 1/0] 3 false "2-1"`)
	q.Want(q.waitingPage("", "2-1"), `[1/1] 1 false ""`)
	q.Want(q.waitingPage("", "1-9223372036854775807"), `[1/0 1/1] 2 false ""`)
	q.Want(q.waitingPage("", "9223372036854775807-0"), `[] 0 false ""`)
}

func waitingForAKey(q topic) {
	q.pushKeyed("a", "k")
	q.popByKey(1, "a1")
	q.pushBacklog("k", 10_001)
	q.pushKeyed("b", "l")
	q.popByKey(1, "b1")
	q.pushKeyed("c", "m")
	q.Want(q.waitingPage(q.name, ""), `[0/1 0/2] 10000 true "1-3"`)
	q.Want(q.waitingPage(q.name, "1-10001"), `[0/10001 0/10003] 2 false ""`)
}

// The retries are written in SQL, because failing that many jobs takes long.
func waitingBehindRetries(q topic) {
	const retries = 100_001
	q.pushKeyed("a", "k")
	q.popByKey(1, "a1")
	for range retries / 10_000 {
		q.pushBacklog("k", 10_000)
	}
	q.pushKeyed("bc", "kl")
	q.Exec(`WITH moved AS (UPDATE share_progress SET next_offset = $2::bigint + 1, retries = $2, retry_from = 1 WHERE group_name = $1 AND next_offset = 1 RETURNING partition_id)
		INSERT INTO share_retries (partition_id, group_name, record_offset, due_at, deliveries)
		SELECT partition_id, $1, generate_series(1, $2::bigint), now() + interval '1 hour', 1 FROM moved`, q.name, retries)
	q.Want(q.waitingPage(q.name, ""), `[] 0 true "1-100001"`)
	q.Want(q.waitingPage(q.name, "1-100001"), `[0/100002] 1 false ""`)
}

func waitingBehindPartitions(q topic) {
	q.name += "-wide"
	enginetest.CreateTopic(q.T, q.Broker, q.name, 10_000)
	q.push("3", "a")
	q.Want(q.waitingPage("", ""), `[3/0] 1 false ""`)
	q.Exec(`INSERT INTO log_partitions (queue_id, number, name) SELECT id, 10000, '10000' FROM queues WHERE name = $1`, q.name)
	q.Want(q.waitingPage("", ""), `[3/0] 1 true "10001-0"`)
	q.Want(q.waitingPage("", "10001-0"), `[] 0 false ""`)

	var msgs []queentype.Message
	for i := range 1001 {
		msgs = append(msgs, enginetest.Msg(q.name, fmt.Sprint(i), "b", "b"))
	}
	q.Must(q.Push(q.T.Context(), msgs)[0].Err)
	q.Want(q.waitingPage("", ""), `[0/0 1/0] 1001 true "3-0"`) // with a, and without the last partition
}
