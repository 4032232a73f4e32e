package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/pgbinary"
)

// AckedMax limits, per group and partition, the offsets that are completed ahead of the committed
// offset. The same limit applies to the offsets that have a failure count.
const AckedMax = 10000

var (
	// ErrLeaseLost means that the ack's lease has ended, or that a Kafka commit canceled it.
	ErrLeaseLost = errors.New("lease lost")
	// ErrJobCanceled means that a transaction acknowledges a message that was canceled under its lease.
	ErrJobCanceled = errors.New("job canceled")
	// ErrAckRepeated means that a transaction acknowledges a message that is already settled.
	ErrAckRepeated = errors.New("message already acknowledged")
	// ErrTooManyAcked means that the ack would exceed AckedMax.
	ErrTooManyAcked = errors.New("too many messages acknowledged ahead of the committed offset")
)

// OffsetUnderLostLease replaces the offset of an id that was not looked up because its lease had
// ended. An ack that contains it fails with ErrLeaseLost.
const OffsetUnderLostLease = -2

// CursorAck acknowledges messages of one partition for one group. It must also list offsets that
// hold no record, or the committed offset stops at them.
type CursorAck struct {
	Group     string
	Partition int64
	Lease     uuid.UUID // the lease that delivered the messages; zero only in the broker's own acks
	Offsets   []int64
	Outcomes  []Outcome // one per offset
	Reasons   []string  // nil, or one per offset; free text
	// DelaysMs is nil, or has one entry per offset. For Failed, GivenBack and Postponed, an entry
	// that is not nil replaces the queue's retry delay.
	DelaysMs []*int64
	// Receipts lists the completed offsets whose attempts have called the SQL function complete. Each fails
	// instead, unless its receipt exists.
	Receipts []int64
	// Results are stored for the jobs that this ack completes.
	Results []JobResult
	// FromConsumer applies the queue's ack mode, and refuses offsets beyond Lease. The broker's own
	// acks are never cumulative, and may name any offset that holds no record.
	FromConsumer bool
}

// JobResult is the result of the job at an offset.
type JobResult struct {
	Offset int64     `json:"offset"`
	ID     uuid.UUID `json:"id"`              // the hash of the job's id
	Value  []byte    `json:"value,omitempty"` // nil for a job in Receipts, whose result needs only the id
}

// ResultBytes returns the size of the ack's results.
func (a *CursorAck) ResultBytes() (n int) {
	for _, r := range a.Results {
		n += len(r.Value)
	}
	return n
}

// Acked is the result of a CursorAck.
type Acked struct {
	// Err is nil, ErrLeaseLost, ErrTooManyAcked, or ErrNotFound if the group has no cursor in the
	// partition. After an error, no part of the CursorAck was applied.
	Err  error
	Next int64         // the group's committed offset
	Live bool          // the lease is still live
	Wait time.Duration // the retry delay after a failure, during which nothing is delivered
	Dead []int64       // offsets that became dead letters
	Held []int64       // offsets that are now held
	// Canceled lists the offsets that were canceled under the lease, and whose acks had no effect. It is set
	// with Err too.
	Canceled []int64
	// NoReceipt lists the offsets of Receipts that have failed.
	NoReceipt []int64
	// Unordered is set for the lease of an unordered group. Next and Wait are then unused, and
	// Live is false if messages may have become available.
	Unordered bool
}

// Ack applies acknowledgments and returns one result per CursorAck, in order. Each succeeds or
// fails independently. The acks must be sorted by (partition, group). A retry with the same call
// id, on any broker, returns the first attempt's result.
func (db *DB) Ack(ctx context.Context, call uuid.UUID, acks []CursorAck) ([]Acked, error) {
	request, err := json.Marshal(encodeAcks(acks))
	if err != nil {
		return nil, fmt.Errorf("ack: %w", err)
	}
	results, err := only(query[[]ackedJSON](ctx, db, ackSQL, namedArgs{{"call", call}, {"acks", request}, {"acked_max", AckedMax}}))
	if err != nil {
		return nil, err
	}
	return decodeAcked(results, acks), nil
}

// ackJSON is a CursorAck as acks_apply reads it.
type ackJSON struct {
	Group     string        `json:"group"`
	Partition int64         `json:"partition"`
	Lease     uuid.NullUUID `json:"lease"`
	Offsets   []int64       `json:"offsets"`
	Outcomes  []string      `json:"outcomes"`
	Reasons   []string      `json:"reasons,omitempty"`
	Delays    []*int64      `json:"delays,omitempty"`
	Receipts  []int64       `json:"receipts,omitempty"`
	Results   []JobResult   `json:"results,omitempty"`
	Consumer  bool          `json:"consumer"`
	Unordered bool          `json:"unordered,omitempty"`
	Range     []int64       `json:"range,omitempty"` // the first and last offset of an ack that completes consecutive offsets
}

func encodeAcks(acks []CursorAck) []ackJSON {
	out := make([]ackJSON, len(acks))
	for i, a := range acks {
		out[i] = ackJSON{
			Group: a.Group, Partition: a.Partition, Lease: uuid.NullUUID{UUID: a.Lease, Valid: a.Lease != uuid.Nil},
			Offsets: a.Offsets, Outcomes: encodeOutcomes(&a), Receipts: a.Receipts, Results: a.Results,
			Consumer: a.FromConsumer, Unordered: IsUnorderedLease(a.Lease),
		}
		if slices.ContainsFunc(a.Reasons, func(r string) bool { return r != "" }) {
			out[i].Reasons = a.Reasons
		}
		if slices.ContainsFunc(a.DelaysMs, func(d *int64) bool { return d != nil }) {
			out[i].Delays = a.DelaysMs
		}
		if len(acks) < claimManyMin && a.Receipts == nil && a.Results == nil { // the caller has tried the fast path
			continue
		}
		if r := acks[i].completedRange(); r != nil {
			out[i].Range = []int64{r.First, r.Last}
		}
	}
	return out
}

// ackedJSON is one result of acks_apply.
type ackedJSON struct {
	Status     int16   `json:"status"`
	NextOffset *int64  `json:"next_offset"`
	LeaseLive  bool    `json:"lease_live"`
	WaitMs     int64   `json:"wait_ms"`
	Dead       []int64 `json:"dead"`
	Held       []int64 `json:"now_held"`
	Canceled   []int64 `json:"canceled"`
	NoReceipt  []int64 `json:"no_receipt"`
}

func decodeAcked(results []ackedJSON, acks []CursorAck) (out []Acked) {
	for i, r := range results {
		a := Acked{
			Next: orMinus1(r.NextOffset), Live: r.LeaseLive, Wait: time.Duration(r.WaitMs) * time.Millisecond,
			Dead: r.Dead, Held: r.Held, Canceled: r.Canceled, NoReceipt: r.NoReceipt, Unordered: IsUnorderedLease(acks[i].Lease),
		}
		if err := ackError(r.Status, acks[i].Group); err != nil {
			a.Err = fmt.Errorf("ack: %w", err)
		}
		out = append(out, a)
	}
	return out
}

// ResolveIDs returns the lowest offset at or above from of each hash and each generated id in a
// partition. The offset is -1 if log_txns has no such id, or has purged it. UID.Index is ignored.
func (db *DB) ResolveIDs(ctx context.Context, partition, from int64, hashes [][16]byte, uids []UID) (byHash, byUID []int64, err error) {
	hi, lo := make([]int64, len(uids)), make([]int64, len(uids))
	for i, u := range uids {
		hi[i], lo[i] = u.Hi, u.Lo
	}
	type match struct {
		i      int
		offset int64
	}
	scan := func(row pgx.CollectableRow) (p match, err error) {
		err = row.Scan(&p.i, &p.offset)
		return p, err
	}
	matches, err := queryRows(ctx, db, idsResolveSQL, namedArgs{
		{"partition", partition}, {"from", from}, {"hashes", pgbinary.UUIDArray(hashes)}, {"uid_hi", hi}, {"uid_lo", lo},
	}, scan)
	if err != nil {
		return nil, nil, err
	}
	byHash, byUID = make([]int64, len(hashes)), make([]int64, len(uids))
	for _, all := range [][]int64{byHash, byUID} {
		for i := range all {
			all[i] = -1
		}
	}
	for _, p := range matches {
		if p.i > 0 {
			byHash[p.i-1] = p.offset
		} else {
			byUID[-p.i-1] = p.offset
		}
	}
	return byHash, byUID, nil
}

// ackError converts a status of ack_apply or transaction_acks to an error. Status 0 is success.
func ackError(verdict int16, group string) error {
	switch verdict {
	case 0:
		return nil
	case 1:
		return ErrLeaseLost
	case 2:
		return fmt.Errorf("group %q has no committed offset in the partition: %w", group, ErrNotFound)
	case 4:
		return ErrJobCanceled
	case 5:
		return ErrAckRepeated
	default:
		return fmt.Errorf("%w: at most %d", ErrTooManyAcked, AckedMax)
	}
}
