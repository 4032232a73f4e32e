package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

var (
	mirrorTransactionsPutSQL    = statement("mirror_transactions_put")
	mirrorTransactionFindSQL    = statement("mirror_transaction_find")
	mirrorTransactionsExpireSQL = statement("mirror_transactions_expire")
)

// MirrorTransaction is a transactional id of a mirror's source.
type MirrorTransaction struct {
	ID         string // UTF-8
	ProducerID int64
	// CommittedEpoch is the producer's epoch if its last transaction has committed, and otherwise -1.
	CommittedEpoch int32
}

// PutMirrorTransactions stores transactional ids of the source. It is idempotent.
func (db *DB) PutMirrorTransactions(ctx context.Context, list []MirrorTransaction) error {
	_, err := writeRows(ctx, db, db.admin, "copy transactional ids", noColumns, mirrorTransactionsPutSQL,
		column(list, func(t *MirrorTransaction) []byte { return []byte(t.ID) }),
		column(list, func(t *MirrorTransaction) int64 { return t.ProducerID }),
		column(list, func(t *MirrorTransaction) int32 { return t.CommittedEpoch }))
	return err
}

// MirrorTransaction returns a transactional id of the source with a producer id, or ErrNotFound.
func (db *DB) MirrorTransaction(ctx context.Context, id string, producer int64) (MirrorTransaction, error) {
	return only(readRows(ctx, db, db.read, "find copied transactional id", pgx.RowToStructByPos[MirrorTransaction], mirrorTransactionFindSQL, []byte(id), producer))
}

// ExpireMirrorTransactions deletes up to rowsMax of those that were last copied at least age ago, and
// returns their number.
func (db *DB) ExpireMirrorTransactions(ctx context.Context, rowsMax int, age time.Duration) (int, error) {
	rows, err := pollRows(ctx, db, db.admin, "expire copied transactional ids", noColumns, mirrorTransactionsExpireSQL, rowsMax, age.Milliseconds())
	return len(rows), err
}
