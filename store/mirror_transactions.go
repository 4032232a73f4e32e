package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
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
	_, err := Query[struct{}](ctx, db, mirrorTransactionsPutSQL, Args{
		{"ids", column(list, func(t *MirrorTransaction) []byte { return []byte(t.ID) })},
		{"producers", column(list, func(t *MirrorTransaction) int64 { return t.ProducerID })},
		{"epochs", column(list, func(t *MirrorTransaction) int32 { return t.CommittedEpoch })},
	})
	return err
}

// MirrorTransaction returns a transactional id of the source with a producer id, or ErrNotFound.
func (db *DB) MirrorTransaction(ctx context.Context, id string, producer int64) (MirrorTransaction, error) {
	return only(queryRows(ctx, db, mirrorTransactionFindSQL, Args{{"id", []byte(id)}, {"producer", producer}}, pgx.RowToStructByPos[MirrorTransaction]))
}

// ExpireMirrorTransactions deletes up to rowsMax of those that were last copied at least age ago, and
// returns their number.
func (db *DB) ExpireMirrorTransactions(ctx context.Context, rowsMax int, age time.Duration) (int, error) {
	rows, err := Query[struct{}](ctx, db, mirrorTransactionsExpireSQL, Args{{"limit", rowsMax}, {"age_ms", age.Milliseconds()}})
	return len(rows), err
}
