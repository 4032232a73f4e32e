package store

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

var logSizeSQL = statement("log_size")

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
	size, err := only(readRows(ctx, db, db.admin, "measure the log", pgx.RowTo[int64], logSizeSQL))
	if err != nil || total < size/rewriteShare {
		return
	}
	db.rewrites.add(-total)
	_ = db.execLong(ctx, "vacuum the log", rewriteWindow, "VACUUM (SKIP_LOCKED, TRUNCATE false) log_segments") // truncation would block appends
}
