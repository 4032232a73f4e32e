package store

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// claimManyMin is the number of partitions from which a set-based claim or ack costs less.
const claimManyMin = 4

// ClaimRequest asks for the next messages of a group.
type ClaimRequest struct {
	Group      string
	Partitions []int64       // candidates, in the order in which to serve them
	Most       int           // the most partitions to lease; at least 1
	Batch      int           // the most offsets in total; at least 1
	MaxBytes   int           // the most segment bytes in total; the first segment may exceed it
	Lease      uuid.UUID     // the id of the new lease, a UUIDv7 that the caller generates
	LeaseFor   time.Duration // from now, by the database's clock; 0 uses each queue's setting
	Confirm    bool          // a last permitted delivery counts only after ConfirmLease
}

// Claim is a leased range of offsets of one partition and the segments that cover it.
type Claim struct {
	Partition int64
	// Next and End are the first and last leased offset. The offsets in Acked were completed
	// earlier, and others may hold no record.
	Next, End int64
	Left      time.Duration // the lease's remaining time, by the database's clock
	Acked     []int64       // ascending
	Segments  []SegmentRow
	// LastStable is above End, but may lie inside the last segment.
	LastStable int64
	Aborted    []AbortedTxn // the aborted transactions that overlap Segments
	Uncounted  bool         // the delivery waits for ConfirmLease
	// Replays is nil, or lists the leased messages of each segment. They are replayed dead letters. End is then -1,
	// and LastStable is the offset at which the group continues after them.
	Replays [][]ClaimedReplay

	// deliveredTimes[i] leases ended at offset deliveredTo[i].
	deliveredTo    []int64
	deliveredTimes []int32
	expiredTo      []int64 // the last offsets of the leases that have expired in a row
}

// ClaimedReplay is a replayed dead letter in a Claim.
type ClaimedReplay struct {
	Offset        int64
	DeliveryCount int // including this delivery
	ExpiredLeases int
}

// DeliveryCount returns how often the group has received an offset of the claim,
// including this delivery.
func (c Claim) DeliveryCount(offset int64) int {
	n := c.pendingDeliveries()
	for i, end := range c.deliveredTo {
		if end >= offset {
			n += int(c.deliveredTimes[i])
		}
	}
	return n
}

// pendingDeliveries returns 1 if the stored counts lack this delivery.
func (c Claim) pendingDeliveries() int {
	if c.Uncounted {
		return 1
	}
	return 0
}

// ExpiredLeases returns how many leases on an offset of the claim have expired since a consumer of
// the partition last returned a message.
func (c Claim) ExpiredLeases(offset int64) int {
	n := 0
	for _, end := range c.expiredTo {
		if end >= offset {
			n++
		}
	}
	return max(min(n, c.DeliveryCount(offset)-1), 0) // expiredTo includes leases that were never sent
}

// Refusal is the reason why a candidate partition was not leased.
type Refusal int16

// The values of Refusal.
const (
	ClaimNothing       Refusal = iota + 1 // there are no messages to deliver
	ClaimLater                            // a lease is live, or a delay has not passed
	ClaimBusy                             // another call holds the cursor's lock
	ClaimGone                             // the partition does not exist
	ClaimUnknown                          // the group has neither a cursor here nor an ordered subscription
	ClaimPaused                           // the group is paused in the partition's queue
	ClaimLimited                          // the group holds as many messages of that queue as QueueOptions.MaxLeased allows
	ClaimRate                             // that queue's maxRate allows no job yet
	ClaimPartitionRate                    // the same for maxRatePerPartition
)

// refusals has the names that the SQL function claim uses.
var refusals = map[string]Refusal{
	"nothing": ClaimNothing, "later": ClaimLater, "busy": ClaimBusy, "gone": ClaimGone, "unknown": ClaimUnknown, "paused": ClaimPaused, "limited": ClaimLimited,
	"rate": ClaimRate, "partition_rate": ClaimPartitionRate,
}

// Refused is a candidate partition that was checked and not leased.
type Refused struct {
	Partition int64
	Why       Refusal
	In        time.Duration // with ClaimLater and the rates: the time until the next attempt
}

// Claim leases the next messages of the first candidates that have messages for the group and no
// live lease, and returns them. A candidate that is in neither result was not checked. A retry after an unknown
// outcome is safe, and returns what the lease already covers.
func (db *DB) Claim(ctx context.Context, r ClaimRequest) (given []Claim, refused []Refused, err error) {
	return db.claim(ctx, r, min(len(r.Partitions), r.Most, r.Batch) >= claimManyMin)
}

func (db *DB) claim(ctx context.Context, r ClaimRequest, many bool) (given []Claim, refused []Refused, err error) {
	if len(r.Partitions) == 0 {
		return nil, nil, nil
	}
	var lease *int64
	if r.LeaseFor > 0 {
		ms := r.LeaseFor.Milliseconds()
		lease = &ms
	}
	scan := func(row pgx.CollectableRow) (_ struct{}, err error) {
		var c Claim
		var s struct {
			end, base, maxTimestamp *int64
			createdAt               *time.Time
			epoch, records, size    *int32
			header, data            []byte
		}
		var why *string
		var ms, next, end, stable *int64
		var aborted []int64
		var uncounted *bool
		var replays [][]int64
		if err := row.Scan(&c.Partition, &why, &ms, &next, &end, &c.Acked, &s.end, &s.base, &s.createdAt,
			&s.maxTimestamp, &s.epoch, &s.records, &s.size, &s.header, &s.data, &c.deliveredTo, &c.deliveredTimes, &stable, &aborted, &uncounted,
			&c.expiredTo, &replays); err != nil {
			return struct{}{}, err
		}
		var in time.Duration
		if ms != nil {
			in = time.Duration(*ms) * time.Millisecond
		}
		if why != nil {
			refused = append(refused, Refused{Partition: c.Partition, Why: refusals[*why], In: in})
			return struct{}{}, nil
		}
		if n := len(given); n == 0 || given[n-1].Partition != c.Partition {
			c.Next, c.End, c.Left, c.Uncounted = *next, *end, in, *uncounted
			given = append(given, c)
		}
		last := &given[len(given)-1]
		last.deliveredTo, last.deliveredTimes, last.expiredTo = c.deliveredTo, c.deliveredTimes, c.expiredTo
		last.LastStable, last.Aborted = *stable, abortedTxns(aborted)
		if replays != nil {
			last.Replays = append(last.Replays, column(replays, func(row *[]int64) ClaimedReplay {
				r := *row
				return ClaimedReplay{Offset: r[0], DeliveryCount: int(r[1]) + last.pendingDeliveries(), ExpiredLeases: int(r[2])}
			}))
		}
		last.Segments = append(last.Segments, SegmentRow{
			Partition: c.Partition, End: *s.end, Base: *s.base, CreatedAt: *s.createdAt, MaxTimestamp: *s.maxTimestamp,
			Epoch: *s.epoch, Records: int(*s.records), Size: int(*s.size), Header: s.header, Data: s.data,
		})
		return struct{}{}, nil
	}
	_, err = queryRows(ctx, db, claimSQL, namedArgs{
		{"group", r.Group},
		{"partitions", r.Partitions},
		{"most", r.Most},
		{"batch", r.Batch},
		{"bytes", r.MaxBytes},
		{"lease", r.Lease},
		{"lease_ms", lease},
		{"confirm", r.Confirm},
		{"many", many},
	}, scan)
	if err != nil {
		return nil, nil, err
	}
	lists := make([][]SegmentRow, len(given))
	for i := range given {
		lists[i] = given[i].Segments
	}
	db.loadObjects(ctx, lists...)
	return given, refused, nil
}

// GroupQueue is a pair of a queue and a group.
type GroupQueue struct {
	Queue int64
	Group string
}

// Selection is the partitions of a queue that a group pops from.
type Selection struct {
	Queue     int64
	Partition string // empty for all
	Group     string
}
