package store

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	rewriteCheckBytes = 8 << 20
	rewriteShare      = 10          // a tenth of the table may be dead
	rewriteWindow     = time.Minute // autovacuum keeps up with slower work
)

// rewrites counts the bytes that merging and compaction have recently written.
type rewrites struct {
	mu    sync.Mutex // guards the fields below
	since time.Time
	bytes int64
}

func (r *rewrites) add(n int64) (total int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.since) > rewriteWindow {
		r.since, r.bytes = time.Now(), 0
	}
	r.bytes = max(r.bytes+n, 0)
	return r.bytes
}

// vacuumAfterRewrite counts n rewritten bytes, and vacuums the log when enough are dead. Otherwise
// one pass could double the table before autovacuum starts. A failure costs only space, and
// readError logs it. PostgreSQL skips the vacuum for a role that does not own the table.
func (db *DB) vacuumAfterRewrite(ctx context.Context, n int64) {
	total := db.rewrites.add(n)
	if total/rewriteCheckBytes == (total-n)/rewriteCheckBytes {
		return
	}
	size, err := only(query[int64](ctx, db, logSizeSQL, nil))
	if err != nil || total < size/rewriteShare {
		return
	}
	db.rewrites.add(-total)
	_ = db.vacuum(ctx, "vacuum the log", rewriteWindow, "0", "VACUUM (SKIP_LOCKED, TRUNCATE false) log_segments") // truncation would block appends
}

// Vacuum vacuums a table of Queen, unless autovacuum is doing so. Like autovacuum, it pauses to spare the disk, and
// truncates the file if no other session waits for the table. It is for Queen's engine only.
func (db *DB) Vacuum(ctx context.Context, table string) error {
	return db.vacuum(ctx, "vacuum "+table, 10*time.Minute, "1ms", "VACUUM (SKIP_LOCKED) "+quote(table))
}

func (db *DB) vacuum(ctx context.Context, verb string, timeout time.Duration, costDelay, sql string) error {
	return db.long(ctx, verb, timeout, func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, "SET vacuum_cost_delay = '"+costDelay+"'") // no other statement depends on it
		if err == nil {
			_, err = conn.Exec(ctx, sql)
		}
		return db.readError(verb, conn, err)
	})
}
