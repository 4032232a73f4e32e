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
	// IdleAfter is how long a group may leave due messages alone before it is reported as idle.
	IdleAfter = 15 * time.Minute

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
	Partly       bool          // it is a Kafka consumer group that still reads other partitions
	Reads        bool          // it has a subscription or an offset, and is not only a name in an option

	// The options of the queue. An empty name is the default group.
	DeleteCompleted bool
	RetentionGroups []string
	WorkerGroups    []string
}

// IdleGroups is the result of a search for idle groups.
type IdleGroups struct {
	Groups []IdleGroup // those that keep the most messages come first
	// Unchecked counts the queues that the search left out to limit its cost. They are the largest.
	Unchecked int
}

// IdleGroups searches the queues that delete completed messages for groups that have been idle for at least idleAfter.
// Unless queues is nil, it searches only those.
func (db *DB) IdleGroups(ctx context.Context, idleAfter time.Duration, queues []string) (IdleGroups, error) {
	return findIdleGroups(func(scan func(pgx.CollectableRow) error, sql *sqlStatement, args namedArgs) error {
		_, err := queryRows(ctx, db, sql, args, discardRows(scan))
		return err
	}, idleAfter, queues, idlePartitionsMax)
}

// readIdleGroups is DB.IdleGroups on a single connection.
func readIdleGroups(ctx context.Context, conn *pgx.Conn, partitionsMax int) (IdleGroups, error) {
	return findIdleGroups(func(scan func(pgx.CollectableRow) error, sql *sqlStatement, args namedArgs) error {
		rows, _ := conn.Query(ctx, sql.text, sql.bind(args)...) // CollectRows returns the error
		_, err := pgx.CollectRows(rows, discardRows(scan))
		return err
	}, IdleAfter, nil, partitionsMax)
}

// rowScanner runs a query and calls scan for each row.
type rowScanner func(scan func(pgx.CollectableRow) error, sql *sqlStatement, args namedArgs) error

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
	idleAfter       time.Duration
}

// findIdleGroups examines each queue wholly or not at all. A sample could miss the partitions in
// which a group is working.
func findIdleGroups(query rowScanner, idleAfter time.Duration, names []string, partitionsMax int) (found IdleGroups, _ error) {
	var queues []consumedQueue
	err := query(func(row pgx.CollectableRow) error {
		q := consumedQueue{idleAfter: idleAfter}
		err := row.Scan(&q.id, &q.name, &q.partitions, &q.deleteCompleted, &q.retentionGroups, &q.workerGroups, &found.Unchecked)
		queues = append(queues, q)
		return err
	}, idleQueuesSQL, namedArgs{{"limit", idleQueuesMax}, {"names", names}})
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
		err = query(scan, idleSegmentsSQL, namedArgs{{"queue", q.id}, {"from", from}, {"below", from + idleStep}, {"age_ms", q.idleAfter.Milliseconds()}})
	}
	return old, err
}

// awaitedGroups returns the groups for which retention waits although they may have no offset or subscription, and the Kafka
// consumer groups among them.
func (q *consumedQueue) awaitedGroups(query rowScanner) (names, kafka []string, _ error) {
	names = slices.Clone(q.retentionGroups)
	err := query(func(row pgx.CollectableRow) error {
		var name string
		var isKafka bool
		err := row.Scan(&name, &isKafka)
		names = append(names, name)
		if isKafka {
			kafka = append(kafka, name)
		}
		return err
	}, idleAwaitedSQL, namedArgs{{"queue", q.id}})
	return names, kafka, err
}

// groupActivity sums up a group's rows of the statement idle_groups.
type groupActivity struct {
	reads                                 bool
	kept, waitingMs, inactiveMs, unreadMs int64
}

func (q *consumedQueue) idleGroups(query rowScanner) (idle []IdleGroup, _ error) {
	old, err := q.hasOldMessages(query)
	if !old || err != nil {
		return nil, err
	}
	names, kafka, err := q.awaitedGroups(query)
	if err != nil {
		return nil, err
	}
	groups := map[string]*groupActivity{}
	add := func(row pgx.CollectableRow) error {
		var name string
		var step groupActivity
		var inactiveMs *int64
		if err := row.Scan(&name, &step.reads, &step.kept, &step.waitingMs, &inactiveMs, &step.unreadMs); err != nil {
			return err
		}
		if groups[name] == nil {
			groups[name] = &groupActivity{reads: slices.Contains(kafka, name), inactiveMs: math.MaxInt64}
		}
		g := groups[name]
		g.reads, g.kept, g.waitingMs = g.reads || step.reads, g.kept+step.kept, max(g.waitingMs, step.waitingMs)
		g.unreadMs = max(g.unreadMs, step.unreadMs)
		if inactiveMs != nil {
			g.inactiveMs = min(g.inactiveMs, *inactiveMs)
		}
		return nil
	}
	for from := 0; from < q.partitions; from += idleStep {
		if err := query(add, idleGroupsSQL, namedArgs{{"queue", q.id}, {"from", from}, {"below", from + idleStep}, {"groups", names}}); err != nil {
			return nil, err
		}
	}
	for name, g := range groups {
		idleFor := time.Duration(min(g.waitingMs, g.inactiveMs)) * time.Millisecond
		// A Kafka consumer may have assigned itself some partitions. An HTTP group gets to all of them in turn.
		partly := idleFor < q.idleAfter && slices.Contains(kafka, name)
		if partly {
			idleFor = time.Duration(g.unreadMs) * time.Millisecond
		}
		if g.kept > 0 && idleFor >= q.idleAfter {
			idle = append(idle, IdleGroup{
				Group: shownGroup(name), Queue: q.name, Idle: idleFor, Kept: g.kept, Reads: g.reads, Partly: partly,
				DeleteCompleted: q.deleteCompleted, RetentionGroups: shownGroups(q.retentionGroups), WorkerGroups: shownGroups(q.workerGroups),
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

// WorkerWarnings returns the warnings about the workers of a job queue, or for 0 those of all.
func (db *DB) WorkerWarnings(ctx context.Context, queue int64) ([]WorkerWarning, error) {
	return query[WorkerWarning](ctx, db, workerWarningsSQL, namedArgs{{"queue", queue}})
}
