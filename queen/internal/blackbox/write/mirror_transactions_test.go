//go:build long

package write_test

import (
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

func TestACommitOfTheSourceCanBeRepeated(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	const producer = 1 << 50
	m.Must(m.MirrorTransactions(t.Context(), []store.MirrorTransaction{
		{ID: "done", ProducerID: producer, CommittedEpoch: 5}, {ID: "aborted", ProducerID: producer, CommittedEpoch: -1},
	}))
	end := func(id string, producer int64, epoch int16, commit bool) error {
		sender := queentype.TxnProducer{TransactionalID: id, Producer: queentype.ProducerID{ID: producer, Epoch: epoch}}
		return enginetest.ErrorOf(m.EndTxn(t.Context(), queentype.TxnEnd{TxnProducer: sender, Commit: commit}))
	}
	m.Must(end("done", producer, 5, true), end("done", producer, 4, true))
	m.is(end("done", producer, 3, true), queentype.ErrProducerFenced)
	m.is(end("done", producer, 6, true), queentype.ErrProducerFenced)
	m.is(end("aborted", producer, -1, true), queentype.ErrProducerFenced)
	m.is(end("done", producer, 5, false), queentype.ErrUnknownTransactionalID)
	m.is(end("done", producer+1, 5, true), queentype.ErrUnknownTransactionalID)

	// With version 2, the epoch after a commit belongs to the next transaction, whose outcome is unknown.
	commitV2 := func(epoch int16) error {
		sender := queentype.TxnProducer{TransactionalID: "done", Producer: queentype.ProducerID{ID: producer, Epoch: epoch}}
		return enginetest.ErrorOf(m.EndTxn(t.Context(), queentype.TxnEnd{TxnProducer: sender, Commit: true, V2: true}))
	}
	m.Must(commitV2(4))
	m.is(commitV2(5), queentype.ErrProducerFenced)

	// The id can be used here at the same time.
	_, err := m.InitTxnProducer(t.Context(), queentype.TxnProducer{TransactionalID: "done", Producer: queentype.ProducerID{ID: -1, Epoch: -1}}, time.Minute)
	m.Must(err, end("done", producer, 5, true))

	m.Exec(`UPDATE mirror_transactions SET copied_at = now() + interval '1 day' WHERE id = 'aborted'`)
	enginetest.Open(t, m.DB, func(c *queen.Config) { c.TxnIDExpiry = time.Millisecond }).StartTasks("transaction_ids")
	ctx, cancel := enginetest.ContextWithTimeout()
	defer cancel()
	for m.Count("mirror_transactions") != 1 {
		m.Must(ctx.Err())
	}
	m.is(end("aborted", producer, 5, true), queentype.ErrProducerFenced)
}
