package write_test

import (
	"fmt"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestPushFollowsACommittedSQLPushOfItsKey(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	l := enginetest.OpenStoredLog(t, db)
	l.StartTasks("outbox")
	l.Must(enginetest.ErrorOf(l.Configure(t.Context(), "q", queentype.OptionsPatch{Order: new(queentype.OrderKey)})))
	pool, want := storetest.Pool(t, db), []string{}
	for i := range 4 {
		first, second := fmt.Sprint("sql-", i), enginetest.Msg("q", "", fmt.Sprint("http-", i), "1")
		second.Key = []byte("k")
		tx, err := pool.Begin(t.Context())
		l.Must(err)
		l.Must(enginetest.ErrorOf(tx.Exec(t.Context(), `SELECT push('q', '1'::jsonb, transaction_id => $1::text, key => 'k')`, first)))
		// An open transaction holds up no push, and its row is still found once it has committed.
		before := queentype.Message{Queue: "q", ID: fmt.Append(nil, "before-", i), Key: second.Key, Value: []byte("1")}
		l.Must(l.Push(t.Context(), []queentype.Message{before})[0].Err, tx.Commit(t.Context()))
		if i%2 == 0 {
			l.Must(l.Push(t.Context(), []queentype.Message{second})[0].Err)
		} else {
			enginetest.Transact(t, l.Broker, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(second)}})
		}
		want = append(want, string(before.ID), first, string(second.ID))
	}
	var got []string
	for _, m := range enginetest.UntilStored(t, l.Broker, "q", "Default", len(want)) {
		got = append(got, string(m.TransactionID))
	}
	l.Want(got, want)
}
