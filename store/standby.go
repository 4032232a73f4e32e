package store

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"
)

var (
	replicatedSQL  = statement("replicated")
	standbyWaitSQL = statement("standby_wait")
)

// replicated wraps a statement so that it waits for the synchronous standby even
// if it finds its work already done. The statement must be a SELECT or have a
// RETURNING clause. Append needs no wrapper, because it locks every partition it
// reports offsets for.
func replicated(sql string) string {
	return strings.Replace(replicatedSQL, "SELECT 'placeholder for the write'", sql, 1)
}

// AwaitStandby returns once the synchronous standby, if there is one, has every
// commit that was visible before the call. Use it before telling a client, from a
// read alone, that a change has already been made.
func (db *DB) AwaitStandby(ctx context.Context) error {
	_, err := pollRows(ctx, db, db.write, "wait for the standby", pgx.RowTo[bool], standbyWaitSQL)
	return err
}
