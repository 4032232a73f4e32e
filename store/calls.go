package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

var callsPurgeSQL = statement("calls_purge")

// PurgeCalls deletes up to about rowsMax stored call results that are older than keepSeconds and
// newer than after. It returns the number deleted, and the value of after for the next step. The
// zero time starts at the oldest.
func (db *DB) PurgeCalls(ctx context.Context, after time.Time, keepSeconds, rowsMax int) (deleted int, upto time.Time, err error) {
	return db.purgeAfter(ctx, "purge stored call results", callsPurgeSQL, after, keepSeconds, rowsMax)
}

// purgeAfter runs one step of a purge that resumes at the time where the previous step ended.
func (db *DB) purgeAfter(ctx context.Context, verb, sql string, args ...any) (deleted int, upto time.Time, err error) {
	type result struct {
		deleted int
		upto    time.Time
	}
	scan := func(row pgx.CollectableRow) (a result, err error) {
		err = row.Scan(&a.deleted, &a.upto)
		return a, err
	}
	a, err := only(pollRows(ctx, db, db.admin, verb, scan, sql, args...))
	return a.deleted, a.upto, err
}
