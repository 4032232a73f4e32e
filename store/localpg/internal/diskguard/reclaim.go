package diskguard

import (
	"bufio"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/store/delay"
)

//go:embed tables.sql
var tablesSQL string

const (
	reclaimPauseMin = 500 * time.Millisecond
	measureEvery    = 30 * time.Second
	rewriteBytesMax = 64 << 20 // a rewrite blocks readers
)

type table struct {
	Name  string   // quoted
	Files []string // of the heap and TOAST
	Bytes int64    // with indexes
	Dead  bool     // it has dead rows
}

func (g *Guard) reclaimAndRest(ctx context.Context, db *session) error {
	began := time.Now()
	err := g.reclaim(ctx, db)
	delay.Sleep(ctx, min(max(time.Since(began)/4, reclaimPauseMin), measureEvery))
	return err
}

// reclaim makes the space of deleted rows usable, and measures it. Autovacuum would wait until
// a fifth of a table is dead.
func (g *Guard) reclaim(ctx context.Context, db *session) error {
	tables, err := listTables(ctx, db)
	if err != nil {
		return err
	}
	disk, err := g.cfg.Measure(g.cfg.Dir)
	if err != nil {
		return err
	}
	// Five units allow 1 MB/s, and 200 is autovacuum's pace. More free space can take more WAL.
	failed := db.exec(ctx, fmt.Sprint("SET vacuum_cost_limit = ", min(max(5*(disk.Free>>20), 200), 2000)))
	changed := false
	for _, t := range tables {
		if t.Dead || !g.vacuumed { // a crash resets the statistics
			failed, changed = errors.Join(failed, db.exec(ctx, "VACUUM (INDEX_CLEANUP ON) "+t.Name)), true
		}
	}
	g.vacuumed = failed == nil
	var s sample
	err = db.scan(ctx, walSQL, &s.position, &s.redo, &s.walBytes, &s.walAhead)
	// Also measure periodically: autovacuum may have freed space without writing much WAL.
	if err == nil && (changed || s.position-g.vacancy.Load().position > creditMin/2 || time.Since(g.measured) > measureEvery) {
		g.measured = time.Now()
		err = g.measureVacancy(ctx, db, s.position)
	}
	return errors.Join(failed, err)
}

func (g *Guard) measureVacancy(ctx context.Context, db *session, position int64) error {
	if err := g.checkpoint(ctx, db); err != nil { // writes the free space maps
		return err
	}
	tables, err := listTables(ctx, db)
	if err != nil {
		return err
	}
	v := vacancy{position: position}
	for _, t := range tables {
		var vacant int64
		for _, file := range t.Files {
			vacant += vacantBytes(filepath.Join(g.cfg.Dir, file+"_fsm"))
		}
		shrunk := g.shrink(ctx, db, t, vacant)
		if !shrunk {
			v.bytes += vacant
		}
	}
	g.vacancy.Store(&v)
	return nil
}

// shrink rewrites a mostly empty table if the copy and its WAL fit. That returns its space to the
// file system, where every table can use it.
func (g *Guard) shrink(ctx context.Context, db *session, t table, vacant int64) bool {
	live := t.Bytes - vacant
	disk, err := g.cfg.Measure(g.cfg.Dir)
	if err != nil || vacant < max(live, creditMin) || live > min(rewriteBytesMax, disk.Free/4) {
		return false
	}
	err = db.exec(ctx, "VACUUM FULL "+t.Name)
	g.report(ctx, err)
	return err == nil
}

func listTables(ctx context.Context, db *session) ([]table, error) {
	conn, err := db.open(ctx)
	if err != nil {
		return nil, err
	}
	rows, _ := conn.Query(ctx, tablesSQL) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowToStructByPos[table])
}

// A free space map is a tree of three levels of pages, stored depth first. A page of the lowest
// level ends with one byte per table page. The extension pg_freespacemap reads the same bytes, but
// is not always installed.
const (
	pageBytes    = 8192
	mapSlots     = 4069 // per page
	mapUnitBytes = 32
	chunkBytes   = 2048 // a TOAST chunk, and the largest row that is stored inline
)

// vacantBytes adds up the gaps that fit any row. A table that was never vacuumed may have no map.
func vacantBytes(freeSpaceMap string) (total int64) {
	f, err := os.Open(freeSpaceMap)
	if err != nil {
		return 0
	}
	defer f.Close()
	in, page := bufio.NewReaderSize(f, 16*pageBytes), make([]byte, pageBytes)
	for n := 0; ; n++ {
		if _, err := io.ReadFull(in, page); err != nil {
			return total
		}
		if n == 0 || n%(mapSlots+1) == 1 {
			continue // an upper level
		}
		for _, units := range page[pageBytes-mapSlots:] {
			if gap := int64(units) * mapUnitBytes; gap >= chunkBytes {
				total += gap
			}
		}
	}
}
