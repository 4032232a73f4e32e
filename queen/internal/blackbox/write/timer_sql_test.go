package write_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// begin runs sql in an application's transaction, and leaves that open.
func begin(t *testing.T, e enginetest.StoredLog, sql string) pgx.Tx {
	t.Helper()
	tx, err := e.Pool.Begin(t.Context())
	e.Must(err)
	t.Cleanup(func() { _ = tx.Rollback(context.WithoutCancel(t.Context())) })
	e.Must(enginetest.ErrorOf(tx.Exec(t.Context(), sql)))
	return tx
}

func TestTimerFromSQLFiresOnlyAfterACommit(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	e.Must(begin(t, e, `SELECT schedule('q', 'undone', '0', now())`).Rollback(t.Context()))
	e.Exec(`SELECT schedule('q', 1, '"replaced"', now() + interval '10 years', key => 'old'), schedule('q', 1, '{"n": 1}', '-infinity'),
		schedule('q', 2, '[2]'::jsonb, now(), 77, key => 'k', headers => '{"b": null, "aa": 1}'), schedule_bytes('q', 3, NULL, now(), key => '\xff')`)
	got := enginetest.UntilStored(t, e.Broker, "q", queentype.DefaultPartition, 3)
	e.Want(content(got[0].Key, got[0].Value, got[0].Headers), content(nil, []byte(`{"n": 1}`), nil))
	e.Want(content(got[1].Key, got[1].Value, got[1].Headers), content([]byte("k"), []byte("[2]"), []queentype.Header{{Key: "aa", Value: []byte("1")}, {Key: "b"}}))
	e.Want(content(got[2].Key, got[2].Value, got[2].Headers), content([]byte{0xff}, nil, nil))
	e.Want([]string{string(got[0].TransactionID), string(got[1].TransactionID), string(got[2].TransactionID)}, []any{got[0].ID, 77, got[2].ID})
	e.Want(e.Count("timers"), 0)
}

func TestDelayedJobKeepsItsFirstPayloadAndTime(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	schedule := func(key, id, payload string, delay time.Duration) queentype.TimerResult {
		got, err := e.Timers(t.Context(), []queentype.TimerOp{{Queue: "q", Key: key, ID: []byte(id), Payload: []byte(payload), Delay: delay}})
		e.Must(err)
		return got[0]
	}
	first := schedule("queen-job:7", "7", "first", time.Hour)
	begin(t, e, `SELECT schedule('q', 'queen-job:7', '2', now() + interval '1 day', '7')`) // stays open, but locks nothing
	again := schedule("queen-job:7", "7", "third", 2*time.Hour)
	e.Want([]any{again.Status, again.DeliverAt, again.MessageID}, []any{queentype.TimerUnchanged, first.DeliverAt, first.MessageID})
	e.Want(string(schedule("queen-job:7", "another id", "fourth", time.Minute).ID), "7")
	e.Want(e.Count("timers WHERE payload = 'first'"), 1)

	enginetest.PushOne(t, e.Broker, "q", "8") // is a duplicate for an hour
	e.Want(schedule("queen-job:8", "8", "stores nothing", 30*time.Minute).Duplicate, true)
	e.Want(e.Count("timers WHERE txn = '8'"), 0)
	e.Exec(`SELECT schedule('q', 'queen-job:8', '"SQL cannot know"', now() + interval '30 minutes', '8')`)
	late := schedule("queen-job:8", "8", "after the window", 2*time.Hour)
	e.Want([]any{late.Status, late.Duplicate}, []any{queentype.TimerRescheduled, false})
	e.Want(schedule("queen-job:8", "8", "still later", 3*time.Hour).Status, queentype.TimerUnchanged)

	schedule("job:7", "7", "another key", time.Hour)
	e.Want(schedule("job:7", "7", "another key", time.Hour).Status, queentype.TimerRescheduled)
	for range 2 {
		e.Must(enginetest.ErrorOf(e.Timers(t.Context(), []queentype.TimerOp{{Queue: "q", Key: "queen-job:9", Payload: []byte("9"), Every: time.Hour}})))
	}
	e.Want(e.Count("timers WHERE payload = '9'"), 1)
}

func TestMissingJobNamesTheTimerOfItsPartition(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	enginetest.PushOne(t, e.Broker, "q", "other")
	e.Exec(`SELECT schedule('q', 'in-' || p, '1', now() + interval '1 day', '7', p) FROM unnest('{a,b}'::text[]) p`)
	for partition, want := range map[string]string{"a": "timer cancel q in-a", "b": "timer cancel q in-b", "": "timer list q", "c": ""} {
		_, err := e.CancelJob(t.Context(), queentype.JobRef{Queue: "q", ID: []byte("7"), Partition: partition})
		if got := regexp.MustCompile(`timer (cancel q [\w-]+|list q)`).FindString(fmt.Sprint(err)); err == nil || got != want {
			t.Errorf("partition %q: %v; want the advice %q", partition, err, want)
		}
	}
}

func TestCancelWithAnOldSnapshotFailsInsteadOfMissingATimer(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	tx := begin(t, e, `SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT cancel_timer('q', 'absent')`)
	e.Exec(`SELECT schedule('q', 'newer', '1', now() + interval '1 day')`)
	var left int
	e.Must(tx.QueryRow(t.Context(), `SELECT count(*) FROM timers`).Scan(&left))
	e.Want(left, 0)
	if _, err := tx.Exec(t.Context(), `SELECT cancel_timer('q', 'newer')`); err == nil || !strings.Contains(err.Error(), "40001") {
		t.Errorf("%v, want a serialization failure", err)
	}
}
