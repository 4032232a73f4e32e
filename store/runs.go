package store

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store/internal/pgbinary"
)

// RunIDs is the approximate number of ids in a run of level 0. An id search scans at most about
// twice as many hashes that no run covers, and reads one small row per id and run.
const RunIDs = 65536

// runShape holds the parameters for building and merging runs.
type runShape struct {
	ids      int // ids in a run of level 0
	few      int // a partition with at most this many runs is not merged
	fanout   int // runs merged into one of the next level
	levelMax int
}

// shapeOfRuns is the shape used in production. A merge sorts half a million ids and briefly needs
// about 12 MB. Ten million ids make 19 merged runs and a few small ones. Searching that many runs
// is cheap enough, so merging starts only above that number.
var shapeOfRuns = runShape{ids: RunIDs, few: 24, fanout: 8, levelMax: 1}

// runBuildTimeout limits one step of BuildRun, which sorts up to about half a million ids.
const runBuildTimeout = time.Minute

// run describes a sorted run. It has an entry for each hash at the offsets from first to last.
type run struct {
	last, first int64
	level, ids  int32
}

// BuildRun runs one step of indexing a partition's log_txns rows into sorted runs, and reports
// whether it wrote a run. If the rows that no run covers have at least RunIDs hashes, the oldest of
// them become a run of level 0. Otherwise, if the partition has many runs, it merges adjacent runs
// of one level.
//
// Runs are derived data: they change the cost of an id search, but never its result. The broker
// sorts them, because PostgreSQL takes almost three times as long.
func (db *DB) BuildRun(ctx context.Context, partition int64) (bool, error) {
	return db.buildRun(ctx, partition, shapeOfRuns)
}

func (db *DB) buildRun(ctx context.Context, partition int64, shape runShape) (did bool, err error) {
	// Use one connection throughout, so that rows read in one database epoch cannot become a run in
	// another.
	err = db.long(ctx, "build dedup index run", runBuildTimeout, func(ctx context.Context, conn *pgx.Conn) error {
		w, err := planRun(ctx, conn, partition, shape)
		if err != nil {
			return db.readError("build dedup index run", conn, err)
		}
		if w == nil {
			return nil
		}
		entries, ends := w.entries.sorted(runBlockIDs)
		w.entries = nil
		var wrote *bool
		err = conn.QueryRow(ctx, runWriteSQL.text, runWriteSQL.bind(namedArgs{
			{"partition", partition},
			{"above", w.above},
			{"replaced", w.replaced},
			{"first", w.first},
			{"last", w.last},
			{"level", w.level},
			{"ids", w.ids},
			{"entries", entries},
			{"ends", ends},
		})...).Scan(&wrote)
		var pe *pgconn.PgError
		if errors.As(err, &pe) && pe.Code == "23505" { // unique_violation
			return nil // another broker wrote the run first
		}
		did = err == nil && wrote != nil
		return db.writeError("build dedup index run", conn, err)
	})
	return did && err == nil, err
}

// runWork is a run to be written.
type runWork struct {
	run
	above    int64 // for level 0: the last offset of the newest existing run
	replaced []int64
	entries  runEntries
}

// planRun chooses the next step and reads its entries. It returns nil if there is nothing to do.
func planRun(ctx context.Context, conn *pgx.Conn, partition int64, shape runShape) (*runWork, error) {
	runs, err := listRuns(ctx, conn, partition)
	if err != nil {
		return nil, err
	}
	w := &runWork{above: -1, replaced: []int64{}}
	if len(runs) > 0 {
		w.above = runs[len(runs)-1].last
	}
	var first, last, n *int64
	if err := conn.QueryRow(ctx, runDueSQL.text, runDueSQL.bind(namedArgs{{"partition", partition}, {"above", w.above}, {"ids", shape.ids}})...).Scan(&first, &last, &n); err != nil {
		return nil, err
	}
	if n != nil && *n >= int64(shape.ids) {
		if !spansRun(*first, *last) {
			return nil, nil
		}
		w.first, w.last, w.ids = *first, *last, int32(*n)
		w.entries = make(runEntries, 0, *n)
		rows, err := conn.Query(ctx, runRowsSQL.text, runRowsSQL.bind(namedArgs{{"partition", partition}, {"above", w.above}, {"last", w.last}})...)
		if err != nil {
			return nil, err
		}
		return w, w.collectRows(rows)
	}
	merged := shape.neighbours(runs)
	if merged == nil {
		return nil, nil
	}
	w.first, w.last, w.level = merged[0].first, merged[shape.fanout-1].last, merged[0].level+1
	shift := map[int64]int64{}
	for _, r := range merged {
		w.first = min(w.first, r.first)
		w.ids += r.ids
		w.replaced = append(w.replaced, r.last)
	}
	if !spansRun(w.first, w.last) {
		return nil, nil
	}
	for _, r := range merged {
		shift[r.last] = r.first - w.first
	}
	w.entries = make(runEntries, 0, w.ids)
	rows, err := conn.Query(ctx, runBlocksSQL.text, runBlocksSQL.bind(namedArgs{{"partition", partition}, {"replaced", w.replaced}})...)
	if err != nil {
		return nil, err
	}
	return w, w.collectBlocks(rows, shift)
}

// spansRun reports whether one run can cover the offsets from first to last. Entries store relative
// offsets in 32 bits, and an overflow would hide an id. A few explicit ids among billions of
// generated ones therefore get no run, and are searched in log_txns.
func spansRun(first, last int64) bool { return last-first <= math.MaxInt32 }

func listRuns(ctx context.Context, conn *pgx.Conn, partition int64) ([]run, error) {
	rows, err := conn.Query(ctx, runListSQL.text, runListSQL.bind(namedArgs{{"partition", partition}})...)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (r run, err error) {
		err = row.Scan(&r.last, &r.first, &r.level, &r.ids)
		return r, err
	})
}

// neighbours returns the oldest fanout adjacent runs of one level, choosing the lowest level below
// levelMax. It returns nil if there are none, or if the partition has too few runs to merge.
func (s runShape) neighbours(runs []run) (out []run) {
	if len(runs) <= s.few {
		return nil
	}
	for end := s.fanout; end <= len(runs); end++ {
		some := runs[end-s.fanout : end]
		same := int(some[0].level) < s.levelMax && (out == nil || some[0].level < out[0].level)
		for _, r := range some {
			same = same && r.level == some[0].level
		}
		if same {
			out = some
		}
	}
	return out
}

// collectRows adds an entry for each hash in rows of log_txns.
func (w *runWork) collectRows(rows pgx.Rows) error {
	defer rows.Close()
	var hashes [][16]byte
	for rows.Next() {
		row := pgbinary.Row{Values: rows.RawValues()}
		base := row.Integer(0)
		hashes = row.UUIDs(hashes[:0])
		if row.Err != nil {
			return row.Err
		}
		for k := range hashes {
			if hashes[k] != ([16]byte{}) { // a generated id has no hash
				w.entries = append(w.entries, runEntry(&hashes[k], base-w.first+int64(k)))
			}
		}
	}
	return rows.Err()
}

// collectBlocks adds the entries of the runs being merged. shift maps the last offset of each run
// to the distance from the new run's first offset to its own.
func (w *runWork) collectBlocks(rows pgx.Rows, shift map[int64]int64) error {
	defer rows.Close()
	var entries []int64
	for rows.Next() {
		row := pgbinary.Row{Values: rows.RawValues()}
		by := shift[row.Integer(0)]
		entries = row.Int8s(entries[:0])
		if row.Err != nil {
			return row.Err
		}
		for _, e := range entries {
			w.entries = append(w.entries, e+by)
		}
	}
	return rows.Err()
}
