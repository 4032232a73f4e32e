package store

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// idleAfter is how long a group may leave due messages alone before it counts as idle.
	idleAfter = 15 * time.Minute

	// A search examines this many queues and partitions at most, and this many partitions in one query.
	idleQueuesMax     = 2000
	idlePartitionsMax = 100_000
	idleStep          = 2000
)

// IdleGroup is a group that has stopped reading a queue, or never started, and so keeps
// deleteCompleted or retentionGroups from deleting messages that another group has finished.
type IdleGroup struct {
	Group, Queue string        // an empty Group is the default group
	Idle         time.Duration // how long it has left due messages alone
	Kept         int64         // the offsets from its position to that of the furthest group
	Reads        bool          // it has a subscription or an offset, and is not only a name in an option

	// The options of the queue. An empty name is the default group.
	DeleteCompleted bool
	RetentionGroups []string
	WorkerGroups    []string
	AllReaders      bool // deletion waits for every group that reads the queue
}

// IdleGroups is the result of a search for idle groups.
type IdleGroups struct {
	Groups []IdleGroup // those that keep the most messages come first
	// Unchecked counts the queues that the search left out to limit its cost. They are the largest.
	Unchecked int
}

// IdleGroups searches the queues that delete completed messages for idle groups.
func (db *DB) IdleGroups(ctx context.Context) (IdleGroups, error) {
	return findIdleGroups(func(scan func(pgx.CollectableRow) error, sql *Statement, args Args) error {
		_, err := queryRows(ctx, db, sql, args, discardRows(scan))
		return err
	}, idlePartitionsMax)
}

// readIdleGroups is DB.IdleGroups on a single connection.
func readIdleGroups(ctx context.Context, conn *pgx.Conn, partitionsMax int) (IdleGroups, error) {
	return findIdleGroups(func(scan func(pgx.CollectableRow) error, sql *Statement, args Args) error {
		rows, _ := conn.Query(ctx, sql.text, sql.bind(args)...) // CollectRows returns the error
		_, err := pgx.CollectRows(rows, discardRows(scan))
		return err
	}, partitionsMax)
}

// rowScanner runs a query and calls scan for each row.
type rowScanner func(scan func(pgx.CollectableRow) error, sql *Statement, args Args) error

func discardRows(scan func(pgx.CollectableRow) error) pgx.RowToFunc[struct{}] {
	return func(row pgx.CollectableRow) (struct{}, error) { return struct{}{}, scan(row) }
}

// consumedQueue is a row of the statement idle_queues.
type consumedQueue struct {
	id              int64
	name            string
	partitions      int
	deleteCompleted bool
	retentionGroups []string
	workerGroups    []string
	allReaders      bool // as in the function retention_due
}

// findIdleGroups examines each queue wholly or not at all. A sample could miss the partitions in
// which a group is working.
func findIdleGroups(query rowScanner, partitionsMax int) (found IdleGroups, _ error) {
	var queues []consumedQueue
	err := query(func(row pgx.CollectableRow) error {
		var q consumedQueue
		err := row.Scan(&q.id, &q.name, &q.partitions, &q.deleteCompleted, &q.retentionGroups, &q.workerGroups, &q.allReaders, &found.Unchecked)
		queues = append(queues, q)
		return err
	}, idleQueuesSQL, Args{{"limit", idleQueuesMax}})
	if err != nil {
		return IdleGroups{}, err
	}
	for _, q := range queues {
		partitionsMax -= q.partitions
		if partitionsMax < 0 {
			break
		}
		groups, err := q.idleGroups(query)
		if err != nil {
			return IdleGroups{}, err
		}
		found.Groups = append(found.Groups, groups...)
		found.Unchecked--
	}
	slices.SortFunc(found.Groups, func(a, b IdleGroup) int {
		return cmp.Or(cmp.Compare(b.Kept, a.Kept), cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.Group, b.Group))
	})
	return found, nil
}

// hasOldMessages is a cheap test that most working queues fail.
func (q *consumedQueue) hasOldMessages(query rowScanner) (old bool, err error) {
	scan := func(row pgx.CollectableRow) error { return row.Scan(&old) }
	for from := 0; from < q.partitions && !old && err == nil; from += idleStep {
		err = query(scan, idleSegmentsSQL, Args{{"queue", q.id}, {"from", from}, {"below", from + idleStep}, {"age_ms", idleAfter.Milliseconds()}})
	}
	return old, err
}

// awaitedGroups returns the workers and Kafka consumer groups for which retention waits without an offset, each
// with the partition id above which it does.
func (q *consumedQueue) awaitedGroups(query rowScanner) (names []string, above []int64, _ error) {
	err := query(func(row pgx.CollectableRow) error {
		names, above = append(names, ""), append(above, 0)
		return row.Scan(&names[len(names)-1], &above[len(above)-1])
	}, idleAwaitedSQL, Args{{"queue", q.id}, {"all_readers", q.allReaders}})
	return names, above, err
}

// groupActivity sums up a group's rows of the statement idle_groups.
type groupActivity struct {
	reads                       bool
	kept, waitingMs, inactiveMs int64
}

func (q *consumedQueue) idleGroups(query rowScanner) (idle []IdleGroup, _ error) {
	old, err := q.hasOldMessages(query)
	if !old || err != nil {
		return nil, err
	}
	awaited, above, err := q.awaitedGroups(query)
	if err != nil {
		return nil, err
	}
	names, above := append(slices.Clip(q.retentionGroups), awaited...), append(make([]int64, len(q.retentionGroups)), above...)
	groups := map[string]*groupActivity{}
	add := func(row pgx.CollectableRow) error {
		var name string
		var step groupActivity
		var inactiveMs *int64
		if err := row.Scan(&name, &step.reads, &step.kept, &step.waitingMs, &inactiveMs); err != nil {
			return err
		}
		if groups[name] == nil {
			groups[name] = &groupActivity{reads: slices.Contains(awaited, name) && !slices.Contains(q.workerGroups, name), inactiveMs: math.MaxInt64}
		}
		g := groups[name]
		g.reads, g.kept, g.waitingMs = g.reads || step.reads, g.kept+step.kept, max(g.waitingMs, step.waitingMs)
		if inactiveMs != nil {
			g.inactiveMs = min(g.inactiveMs, *inactiveMs)
		}
		return nil
	}
	for from := 0; from < q.partitions; from += idleStep {
		if err := query(add, idleGroupsSQL, Args{
			{"queue", q.id}, {"from", from}, {"below", from + idleStep}, {"groups", names}, {"all_readers", q.allReaders}, {"above", above},
		}); err != nil {
			return nil, err
		}
	}
	for name, g := range groups {
		if idleFor := time.Duration(min(g.waitingMs, g.inactiveMs)) * time.Millisecond; idleFor >= idleAfter {
			idle = append(idle, IdleGroup{
				Group: shownGroup(name), Queue: q.name, Idle: idleFor, Kept: g.kept, Reads: g.reads,
				DeleteCompleted: q.deleteCompleted, RetentionGroups: shownGroups(q.retentionGroups), WorkerGroups: shownGroups(q.workerGroups),
				AllReaders: q.allReaders,
			})
		}
	}
	return idle, nil
}

func shownGroups(stored []string) (names []string) {
	for _, name := range stored {
		names = append(names, shownGroup(name))
	}
	return names
}

// shownGroup returns an empty name for the stored name of the default group.
func shownGroup(stored string) string {
	if stored == "\x01" {
		return ""
	}
	return stored
}

// WorkerWarning is a queue whose deletion of completed jobs needs attention.
type WorkerWarning struct {
	Queue string
	// Reason is "unnamed" if the queue waits for the default group, but only Groups read it. It is
	// "late" if the queue keeps jobs because Groups, its workers, started after them.
	Reason string
	Groups []string // an empty name is the default group
}
