package store

import (
	"context"

	"github.com/jackc/pgx/v5"
)

var txnLostDeadlockSQL = statement("txn_lost_deadlock")

// TxnLostDeadlock reports whether the open transaction of an id has lost a deadlock. With lost, it
// first records that, until the transaction ends. It acknowledges nothing to a client.
func (db *DB) TxnLostDeadlock(ctx context.Context, id string, lost bool) (bool, error) {
	return only(pollRows(ctx, db, db.write, "check for a lost deadlock", pgx.RowTo[bool], txnLostDeadlockSQL, []byte(id), lost))
}
