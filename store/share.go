package store

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/pgbinary"
)

// ShareKey identifies the state of a share group or an unordered group in one partition.
type ShareKey struct {
	Partition int64
	Group     string
}

// ShareState tells a broker which offsets to read and propose. Using a stale one is safe.
type ShareState struct {
	Gone       bool      // the queue is deleted; the rest is zero
	Kind       GroupKind // empty without a subscription
	Paused     bool      // the group gets no new locks
	KeyOrder   bool      // it keeps order by key, so a proposal needs Keys
	Reset      uuid.UUID // zero until the group has state in the partition
	Version    int64
	Start      int64      // the lowest unfinished offset, at least the log start
	Next       int64      // the first offset never acquired, at least the log start
	Unfinished int64      // not counting Waiting
	Waiting    int64      // records in share_retries
	Available  [][2]int64 // the lowest ranges to deliver again, including expired locks
	// Retries lists the waiting records that have been due longest, and Replays the replayed records
	// in Available. Each has its offset, and its key in dead_segments or -1.
	Retries, Replays [][2]int64
	Now              time.Time // by the database's clock
	Due              time.Time // when the next lock or retry delay ends; it may ignore locks while something is available
	Limits           LimitsReached

	Epoch               int32 // the database epoch of the connection
	StoredEpoch         int32 // the newest one, which another broker may have begun
	LogStart, LogEnd    int64
	OpenFrom, LastAbort *int64
}

// LimitsReached says which limits keep a group from leasing in a partition, apart from maxLeased.
type LimitsReached struct {
	Partition      string    `json:"partition_limit"` // the name of the option, or empty
	PartitionUntil time.Time `json:"partition_until"` // an ack may end maxLeasedPerPartition earlier
	QueueUntil     time.Time `json:"queue_until"`     // when maxRate allows the next job; zero if it does now
}

// Mark returns the watermarks that were read with the state.
func (s *ShareState) Mark() Mark {
	return Mark{
		Found: !s.Gone, Incarnation: s.Epoch, LogStart: s.LogStart, NextOffset: s.LogEnd, Epoch: -1,
		Txn: txnMarks(orMinus1(s.OpenFrom), orMinus1(s.LastAbort)),
	}
}

// ShareStates returns a group's state in each partition, in order.
func (db *DB) ShareStates(ctx context.Context, group string, partitions []int64) ([]ShareState, error) {
	scan := func(row pgx.CollectableRow) (s ShareState, err error) {
		var paused, keyOrder bool
		err = row.Scan(&s, &paused, &keyOrder)
		s.Paused, s.KeyOrder = paused, keyOrder
		return s, err
	}
	states, epoch, err := queryWithEpoch(ctx, db, shareStateSQL, namedArgs{{"group", group}, {"partitions", partitions}}, scan)
	for i := range states {
		states[i].Epoch = epoch
	}
	return states, err
}

// Special values in ShareProposal.Producers.
const (
	ShareCommitted = -1 // the records cannot be aborted
	ShareHole      = -2 // the offsets hold no deliverable record
)

// ShareProposal describes the offsets that a broker has read.
type ShareProposal struct {
	// Ascending runs of offsets. A run of transactional records has their producer id.
	Firsts, Lasts, Producers []int64
	// The last offset of each batch in those runs, and the running total of their sizes.
	BatchEnds, BatchTotals []int64
	// Each record in those runs, and a hash of its key or 0. They are nil unless the group keeps order by key.
	Offsets, Keys []int64
}

// ShareWant asks for locks on proposed records.
type ShareWant struct {
	Member  string    `json:"member"` // the lease id in an unordered group
	Session uuid.UUID `json:"session"`
	Records int       `json:"records"`
	Exact   bool      `json:"exact"` // Records and LocksMax are not rounded up to the end of a batch
	Bytes   int       `json:"bytes"`
	// First says that the response is still empty, so it may take an oversized batch or a last attempt. A call
	// that has only wants, and none with First, skips a partition that another call has locked.
	First         bool  `json:"first"`
	LockMs        int64 `json:"lockMs"`
	LocksMax      int   `json:"locksMax"`      // unfinished records at which no new ones are granted
	DeliveriesMax int   `json:"deliveriesMax"` // 0 is unlimited
	DeadLetter    bool  `json:"deadLetter"`    // keep rejected records, unless an unordered group's queue disables that
	Confirm       bool  `json:"confirm"`       // a last attempt counts only after ConfirmShare
}

// ShareAck holds acknowledgements that apply together or not at all.
type ShareAck struct {
	Member string     `json:"member"`
	Ranges [][3]int64 `json:"ranges"` // first offset, last offset and Kafka's type; ascending
	LockMs int64      `json:"lockMs"` // for renewals
}

// ShareCall is the work of one commit.
type ShareCall struct {
	ShareKey
	Kind     GroupKind
	Acks     []ShareAck
	Done     []RangeAck  // of an unordered group; their Group and Partition are ignored; with order by key, all or none per lease
	Closed   []uuid.UUID // sessions whose locks end
	Wants    []ShareWant // served in order
	Proposal ShareProposal
	Reset    uuid.UUID // of the state that Proposal is based on
	Epoch    int32     // StoredEpoch of that state
}

// ShareGrant is a range of offsets that was locked.
type ShareGrant struct {
	First, Last int64
	Deliveries  int
	LastAttempt bool
}

// ShareResult is the result of a ShareCall.
type ShareResult struct {
	Acked    []bool         // per ack; false unless the member held every lock
	Done     []bool         // per element of ShareCall.Done; if false, send it to Ack
	Grants   [][]ShareGrant // per want
	Expiries [][]int        // per element of Grants: how many of its locks have expired in a row
	Expired  int64          // records whose lock had expired
	Rejected bool           // records were rejected, and wait for SweepShare
	Limited  bool           // the group holds as many records as QueueOptions.MaxLeased allows
	State    ShareState
}

// ApplyShare acknowledges and acquires records. A retry with the same call id changes nothing,
// and returns the grants that are still locked.
func (db *DB) ApplyShare(ctx context.Context, call uuid.UUID, c *ShareCall) (ShareResult, error) {
	scan := func(row pgx.CollectableRow) (r ShareResult, err error) {
		var raw struct {
			Acked    []bool
			Finished []int
			Grants   [][][6]int64
			Expired  int64
			Rejected bool
			Paused   bool
			KeyOrder bool
			Limited  bool
		}
		err = row.Scan(&raw, &r.State)
		r.Acked, r.Grants = make([]bool, len(c.Acks)), make([][]ShareGrant, len(c.Wants))
		r.Expiries, r.Expired, r.Rejected = make([][]int, len(c.Wants)), raw.Expired, raw.Rejected
		r.Limited, r.State.Paused, r.State.KeyOrder = raw.Limited, raw.Paused, raw.KeyOrder
		copy(r.Acked, raw.Acked)
		r.Done = make([]bool, len(c.Done))
		for _, number := range raw.Finished {
			r.Done[number-1] = true
		}
		for i, grants := range raw.Grants {
			for _, g := range grants {
				r.Grants[i] = append(r.Grants[i], ShareGrant{g[0], g[1], int(g[2]), g[3] == 1})
				r.Expiries[i] = append(r.Expiries[i], int(g[5]))
			}
		}
		return r, err
	}
	p, n := &c.Proposal, len(c.Done)
	leases, firsts, lasts := make(pgbinary.UUIDArray, n), make([]int64, n), make([]int64, n)
	for i, a := range c.Done {
		leases[i], firsts[i], lasts[i] = a.Lease, a.First, a.Last
	}
	rows, epoch, err := queryWithEpoch(ctx, db, shareApplySQL, namedArgs{
		{"call", call},
		{"partition", c.Partition},
		{"group", c.Group},
		{"kind", c.Kind},
		{"reset", orNull(c.Reset)},
		{"epoch", c.Epoch},
		{"acks", encodeShareAcks(c.Acks)},
		{"closed", uuidArrayOf(c.Closed)},
		{"wants", c.Wants},
		{"firsts", p.Firsts},
		{"lasts", p.Lasts},
		{"producers", p.Producers},
		{"batch_ends", p.BatchEnds},
		{"batch_totals", p.BatchTotals},
		{"done_leases", leases},
		{"done_firsts", firsts},
		{"done_lasts", lasts},
		{"offsets", p.Offsets},
		{"keys", p.Keys},
	}, scan)
	result, err := only(rows, err)
	result.State.Epoch = epoch
	return result, err
}

// ShareScan is the result of ScanShares.
type ShareScan struct {
	Due  []ShareKey // these need SweepShare
	Next ShareKey   // continues the scan; zero at its end
	// In is the time until the first record lock ends, or nil. Only CheckShares sets it.
	In *time.Duration
}

// ScanShares checks up to rowsMax states after a key.
func (db *DB) ScanShares(ctx context.Context, after ShareKey, rowsMax int) (ShareScan, error) {
	return db.scanShares(ctx, rowsMax, shareDueSQL, namedArgs{{"partition", after.Partition}, {"group", after.Group}, {"limit", rowsMax}})
}

// CheckShares is ScanShares within the given ascending partitions.
func (db *DB) CheckShares(ctx context.Context, partitions []int64, after ShareKey, rowsMax int) (ShareScan, error) {
	return db.scanShares(ctx, rowsMax, shareCheckSQL, namedArgs{{"partitions", partitions}, {"partition", after.Partition}, {"group", after.Group}, {"limit", rowsMax}})
}

func (db *DB) scanShares(ctx context.Context, rowsMax int, sql *sqlStatement, args namedArgs) (scan ShareScan, err error) {
	keys, err := queryRows(ctx, db, sql, args, func(row pgx.CollectableRow) (k ShareKey, err error) {
		var due bool
		var in *time.Duration
		err = row.Scan(&k.Partition, &k.Group, &due, &in)
		if due {
			scan.Due = append(scan.Due, k)
		}
		if in != nil && (scan.In == nil || *in < *scan.In) {
			scan.In = in
		}
		return k, err
	})
	if len(keys) == rowsMax {
		scan.Next = keys[rowsMax-1]
	}
	return scan, err
}

// SweepShare ends expired locks and turns some rejected records into dead letters. It returns
// the number of expired records, and whether to call it again.
func (db *DB) SweepShare(ctx context.Context, k ShareKey) (expired int, more bool, err error) {
	return purged(queryRows(ctx, db, shareSweepSQL, namedArgs{{"partition", k.Partition}, {"group", k.Group}}, scanPurge))
}
