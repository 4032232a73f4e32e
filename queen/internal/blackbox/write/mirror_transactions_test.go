package write_test

import (
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
)

//tier:gate
func TestACommitOfTheSourceCanBeRepeated(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	const producer = 1 << 50
	m.Must(m.MirrorTransactions(t.Context(), []queen.MirrorTransaction{
		{ID: "done", ProducerID: producer, CommittedEpoch: 5}, {ID: "aborted", ProducerID: producer, CommittedEpoch: -1},
	}))
	end := func(id string, producer int64, epoch int16, commit bool) error {
		sender := queen.TxnProducer{TransactionalID: id, Producer: queen.ProducerID{ID: producer, Epoch: epoch}}
		return enginetest.ErrorOf(m.EndTxn(t.Context(), queen.TxnEnd{TxnProducer: sender, Commit: commit}))
	}
	m.Must(end("done", producer, 5, true), end("done", producer, 4, true))
	m.is(end("done", producer, 3, true), queen.ErrProducerFenced)
	m.is(end("done", producer, 6, true), queen.ErrProducerFenced)
	m.is(end("aborted", producer, -1, true), queen.ErrProducerFenced)
	m.is(end("done", producer, 5, false), queen.ErrUnknownTransactionalID)
	m.is(end("done", producer+1, 5, true), queen.ErrUnknownTransactionalID)

	// With version 2, the epoch after a commit belongs to the next transaction, whose outcome is unknown.
	commitV2 := func(epoch int16) error {
		sender := queen.TxnProducer{TransactionalID: "done", Producer: queen.ProducerID{ID: producer, Epoch: epoch}}
		return enginetest.ErrorOf(m.EndTxn(t.Context(), queen.TxnEnd{TxnProducer: sender, Commit: true, V2: true}))
	}
	m.Must(commitV2(4))
	m.is(commitV2(5), queen.ErrProducerFenced)

	// The id can be used here at the same time.
	_, err := m.InitTxnProducer(t.Context(), queen.TxnProducer{TransactionalID: "done", Producer: queen.ProducerID{ID: -1, Epoch: -1}}, time.Minute)
	m.Must(err, end("done", producer, 5, true))

	m.Exec(`UPDATE mirror_transactions SET copied_at = now() + interval '1 day' WHERE id = 'aborted'`)
	enginetest.Open(t, m.DB, func(c *queen.Config) { c.TxnIDExpiry = time.Millisecond })
	ctx, cancel := enginetest.ContextWithTimeout()
	defer cancel()
	for m.Count("mirror_transactions") != 1 {
		m.Must(ctx.Err())
	}
	m.is(end("aborted", producer, 5, true), queen.ErrProducerFenced)
}
