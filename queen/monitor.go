package queen

import (
	"context"

	"queenmq/queen/internal/lag"
	"queenmq/store"
)

// DatabaseHealth describes the PostgreSQL server.
//
//	type DatabaseHealth struct {
//		Version   string
//		SizeBytes int64 // of the database, without WAL
//		// Restricted means that the role lacks pg_read_all_stats. Other roles' transactions and
//		// the state of standbys are then hidden.
//		Restricted bool
//		// Denied lists the system functions and views that the server refuses, such as
//		// [SourceSize]. The fields that come from them are zero.
//		Denied []string
//
//		Connections    int // of all clients of the server
//		ConnectionsMax int // without reserved connections
//
//		// The oldest transaction that delays vacuum. A prepared transaction has PID 0, and its
//		// identifier in place of the application name.
//		OldestTransactionSeconds float64
//		OldestTransactionPID     int
//		OldestTransactionName    string
//		TransactionIDAge         int64 // PostgreSQL refuses writes at about 2.1 billion
//		MultiXactAge             int64 // has the same limit
//
//		SyncStandbyNames string // the setting synchronous_standby_names
//		Standbys         []Standby
//		Slots            []ReplicationSlot
//	}
//
//	// Knows reports whether the server allows all of the sources.
//	func (DatabaseHealth) Knows(sources ...string) bool
//
//	// MissingStandbys returns how many more synchronous standbys must connect before commits
//	// succeed. A standby whose state is hidden counts as synchronous. The result is 0 if the
//	// server denies the list of standbys.
//	func (DatabaseHealth) MissingStandbys() int
type DatabaseHealth = store.Health

// Usage is a Count with sizes, write totals and dead letters.
//
//	type Usage struct {
//		At     time.Time    // when counting started
//		Queues []QueueUsage // sorted by name
//		Groups []GroupUsage // sorted by group, then queue
//	}
type Usage = lag.Usage

// QueueUsage holds a queue's totals across all brokers.
//
//	type QueueUsage struct {
//		QueueTotals
//		ID            int64
//		Appended      int64 // sum of the log end offsets
//		AppendedBytes int64 // bytes ever written, as served
//		SizeBytes     int64 // bytes retained, as served
//		DeadLetters   int64
//		OldestAge     time.Duration // the highest of its groups
//	}
type QueueUsage = lag.QueueUsage

// GroupUsage is a group's progress in one queue.
//
//	type GroupUsage struct {
//		GroupLag
//		OffsetSum float64 // sum of the committed offsets
//	}
type GroupUsage = lag.GroupUsage

// DatabaseHealth returns the state of PostgreSQL, cached for 5 seconds or more.
func (e *Engine) DatabaseHealth(ctx context.Context) (DatabaseHealth, error) {
	return e.monitor.Health(ctx)
}

// Usage reports on all queues, cached for 5 seconds or more; see Usage.At. The result is
// shared and must not be modified.
func (e *Engine) Usage(ctx context.Context) (*Usage, error) { return e.monitor.Usage(ctx) }
