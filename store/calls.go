package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// PurgeCalls deletes up to about rowsMax stored call results that are older than keepSeconds and
// newer than after. It returns the number deleted, and the value of after for the next step. The
// zero time starts at the oldest.
func (db *DB) PurgeCalls(ctx context.Context, after time.Time, keepSeconds, rowsMax int) (deleted int, upto time.Time, err error) {
	return db.purgeAfter(ctx, callsPurgeSQL, Args{{"after", after}, {"keep", keepSeconds}, {"rows", rowsMax}})
}

// purgeAfter runs one step of a purge that resumes at the time where the previous step ended.
func (db *DB) purgeAfter(ctx context.Context, sql *Statement, args Args) (deleted int, upto time.Time, err error) {
	type result struct {
		deleted int
		upto    time.Time
	}
	scan := func(row pgx.CollectableRow) (a result, err error) {
		err = row.Scan(&a.deleted, &a.upto)
		return a, err
	}
	a, err := only(queryRows(ctx, db, sql, args, scan))
	return a.deleted, a.upto, err
}
