package store

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// Transaction is a set of writes that commit atomically.
type Transaction struct {
	// Segments lists the segments to append. Those of existing partitions come first, sorted by
	// Partition and with at most one per partition. Those of new partitions follow.
	Segments []Segment
	// New names the partitions of the segments whose Partition is zero.
	New    []NewPartition
	KV     []KVOp
	Timers []TimerOp
	// Acks must be sorted by (partition, group), with at most one per pair.
	Acks []CursorAck
}

// NewPartition is a partition to create for a segment. Its queue is created too if it is missing.
type NewPartition struct {
	Segment int    `json:"segment"` // from 0
	Queue   string `json:"queue"`
	Name    string `json:"name"`
}

// TransactionStatus is the outcome of a Transaction.
type TransactionStatus string

// The values of TransactionStatus. Only TransactionCommitted has written anything. See
// schema/functions/kv/transaction.sql.
const (
	TransactionCommitted TransactionStatus = "committed"
	TransactionDuplicate TransactionStatus = "duplicate" // Dups lists the ids that are already stored
	TransactionAck       TransactionStatus = "ack"       // Acks[At] was refused with Err
	TransactionKV        TransactionStatus = "kv"        // KV.Lost did not apply
	TransactionTimer     TransactionStatus = "timer"     // another transaction holds the timer of Timers[At]
	TransactionWindow    TransactionStatus = "window"    // Segments[At] assumed other dedup options or another partition count
	TransactionGone      TransactionStatus = "gone"      // the queue of Segments[At] is deleted
	TransactionStale     TransactionStatus = "stale"     // a new partition already exists, or its queue is fixed
	TransactionHeld      TransactionStatus = "held"      // an id of Segments[At] must wait for a Kafka transaction
)

// Transacted is the result of a Transaction.
type Transacted struct {
	Status TransactionStatus
	At     int
	Err    error
	Dups   []SegmentDup
	// Segments has the location of each segment, in order, if the transaction committed. IDHi and
	// IDLo are the id base of the attempt that committed, even if a retry rebuilt the segment.
	Segments []StoredSegment
	KV       KVAnswer
	Timers   []TimerResult
	Acks     []Acked
}

// SegmentDup is an id of a segment that is stored already.
type SegmentDup struct {
	Segment int // from 0
	Dup
}

// StoredSegment is a segment in the log.
type StoredSegment struct {
	SegmentResult
	Partition  int64
	IDHi, IDLo int64
}

// Transact runs a transaction in one autocommit call. After ErrOutcomeUnknown, retry with the same
// call id and repeat set. The retry returns the first attempt's result.
func (db *DB) Transact(ctx context.Context, call uuid.UUID, repeat bool, tx *Transaction) (Transacted, error) {
	conn, err := db.acquire(ctx, transactionSQL)
	if err != nil {
		return Transacted{}, err
	}
	defer conn.Release()
	epoch := incarnationOf(conn.Conn()).Epoch
	args, err := transactionArgs(call, repeat, tx, epoch, deadlineOf(ctx, dataOf(tx.Segments)...))
	if err != nil {
		return Transacted{}, fmt.Errorf("transaction: %w", err)
	}
	rows, err := conn.Query(ctx, transactionSQL.text, args...)
	var responses [][]byte
	if err == nil {
		responses, err = pgx.CollectRows(rows, pgx.RowTo[[]byte])
	}
	response, err := only(responses, db.callError(transactionSQL, conn.Conn(), err))
	if err != nil {
		return Transacted{}, err
	}
	got, err := readTransacted(response, tx, epoch)
	if err != nil {
		return Transacted{}, fmt.Errorf("transaction: %w", err)
	}
	return got, nil
}

func transactionArgs(call uuid.UUID, repeat bool, tx *Transaction, epoch int32, deadline writeDeadline) ([]any, error) {
	news := make([]NewPartition, len(tx.New))
	partitions := make([]*int64, len(tx.Segments))
	for i := range tx.Segments {
		partitions[i] = &tx.Segments[i].Partition
	}
	for i, n := range tx.New {
		partitions[n.Segment] = nil
		n.Segment++
		news[i] = n
	}
	var kv, timers any // nil is NULL
	if len(tx.KV) > 0 {
		kv = tx.KV
	}
	if len(tx.Timers) > 0 {
		timers = tx.Timers
	}
	texts := make([][]byte, 4)
	for i, v := range []any{kv, timers, encodeAcks(tx.Acks), news} {
		if v == nil {
			continue
		}
		var err error
		texts[i], err = json.Marshal(v)
		if err != nil {
			return nil, err
		}
	}
	return transactionSQL.bind(segmentArgs(tx.Segments, epoch, join(dataOf(tx.Segments)).b, namedArgs{
		{"call", call},
		{"repeat", repeat},
		{"kv", texts[0]},
		{"timers", texts[1]},
		{"acks", texts[2]},
		{"acked_max", AckedMax},
		{"new", texts[3]},
		{"partition", partitions},
		{"deadline", deadline},
	})), nil
}

// transactedJSON is the result of the SQL function transaction.
type transactedJSON struct {
	Status  TransactionStatus
	At      []int
	Ack     int
	Locked  int
	Verdict int16
	Dups    []struct {
		Segment        int
		Index          int32
		Offset, Hi, Lo int64
		Partition      int64
		Name           string
	}
	Segments []struct {
		Partition, Base, End, Next, Start, Created, Hi, Lo int64
		Open, Abort                                        *int64
	}
	KV     *KVAnswer
	Timers []TimerResult
	Acks   []ackedJSON
}

func readTransacted(text []byte, tx *Transaction, epoch int32) (Transacted, error) {
	var a transactedJSON
	if err := json.Unmarshal(text, &a); err != nil {
		return Transacted{}, err
	}
	out := Transacted{Status: a.Status, Timers: a.Timers}
	if a.KV != nil {
		out.KV = *a.KV
	}
	switch a.Status {
	case TransactionWindow, TransactionGone, TransactionHeld:
		out.At = a.At[0] - 1
	case TransactionTimer:
		out.At = a.Locked
	case TransactionAck:
		out.At, out.Err = a.Ack, ackError(a.Verdict, tx.Acks[a.Ack].Group)
	}
	for _, d := range a.Dups {
		dup := Dup{Index: d.Index - 1, Offset: d.Offset, IDHi: d.Hi, IDLo: d.Lo}
		if d.Partition != tx.Segments[d.Segment-1].Partition {
			dup.Partition, dup.PartitionName = d.Partition, d.Name
		}
		out.Dups = append(out.Dups, SegmentDup{d.Segment - 1, dup})
	}
	for i, s := range a.Segments {
		r := SegmentResult{
			Status: SegmentStored, Epoch: epoch, Base: s.Base, End: s.End, Next: s.Next, LogStart: s.Start,
			WindowSeconds: tx.Segments[i].Window, CreatedAt: time.UnixMicro(s.Created), Txn: txnMarks(orMinus1(s.Open), orMinus1(s.Abort)),
		}
		at := s.Base
		for _, p := range tx.Segments[i].Parts {
			r.Verdicts, r.Offsets = append(r.Verdicts, PartStored), append(r.Offsets, at)
			at += int64(p.Span)
		}
		out.Segments = append(out.Segments, StoredSegment{SegmentResult: r, Partition: s.Partition, IDHi: s.Hi, IDLo: s.Lo})
	}
	out.Acks = decodeAcked(a.Acks, tx.Acks)
	return out, nil
}
