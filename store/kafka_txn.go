package store

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
)

// TxnSizeMax limits the partitions and the offsets of a Kafka transaction, so that ending
// it fits the statement timeout. A tenth as many groups are allowed.
const TxnSizeMax = 10_000

// TxnStatus is the result of adding to a transaction. Only TxnOK has written anything.
type TxnStatus string

// The values of TxnStatus.
const (
	TxnOK             TxnStatus = "ok"
	TxnUnknownID      TxnStatus = "unknown"
	TxnWrongProducer  TxnStatus = "producer"
	TxnFenced         TxnStatus = "fenced"
	TxnChanged        TxnStatus = "changed" // TxnRef.Serial has ended
	TxnTooLarge       TxnStatus = "limit"
	TxnGroupNotAdded  TxnStatus = "state"
	TxnNotCoordinator TxnStatus = "coordinator"
)

// TxnRef identifies the open transaction of a producer, or the one it is about to begin.
type TxnRef struct {
	ID       string
	Producer ProducerEpoch
	// Serial comes from TxnSerial. It is 0 under transaction version 2, where each
	// transaction has its own epoch.
	Serial int64
}

// CreateTxnID creates a transactional id for a new producer id, at epoch 0. It returns
// false if another producer has the id. It is idempotent.
func (db *DB) CreateTxnID(ctx context.Context, id string, producer int64, timeout time.Duration) (bool, error) {
	return only(query[bool](ctx, db, txnCreateSQL, namedArgs{{"id", []byte(id)}, {"producer", producer}, {"timeout_ms", timeout.Milliseconds()}}))
}

// AddToTxn adds partitions, and a group unless it is empty, to a transaction. It begins
// the transaction if necessary, and is idempotent.
func (db *DB) AddToTxn(ctx context.Context, t TxnRef, partitions []int64, group string) (TxnStatus, error) {
	return only(query[TxnStatus](ctx, db, txnAddSQL, namedArgs{
		{"id", []byte(t.ID)},
		{"producer", t.Producer.ID},
		{"epoch", t.Producer.Epoch},
		{"serial", orNull(t.Serial)},
		{"partitions", partitions},
		{"group", orNull(group)},
		{"limit", TxnSizeMax},
		{"durable", true},
	}))
}

// AddToTxnBeforeAppend is AddToTxn without the wait for a WAL flush. The Append that follows
// makes it durable, or reports PartNotAdded if a crash lost it.
func (db *DB) AddToTxnBeforeAppend(ctx context.Context, t TxnRef, partitions []int64) (TxnStatus, error) {
	return only(query[TxnStatus](ctx, db, txnAddBeforeAppendSQL, namedArgs{
		{"id", []byte(t.ID)},
		{"producer", t.Producer.ID},
		{"epoch", t.Producer.Epoch},
		{"serial", orNull(t.Serial)},
		{"partitions", partitions},
		{"group", nil},
		{"limit", TxnSizeMax},
		{"durable", false},
	}))
}

// AddTxnOffsets stores offsets that take effect if the transaction commits. It is idempotent.
func (db *DB) AddTxnOffsets(ctx context.Context, t TxnRef, group string, under Fence, cursors []CursorRow) (TxnStatus, error) {
	parts, offsets, epochs, metadata := cursorColumns(cursors)
	return only(query[TxnStatus](ctx, db, txnOffsetsSQL, namedArgs{
		{"id", []byte(t.ID)},
		{"producer", t.Producer.ID},
		{"epoch", t.Producer.Epoch},
		{"serial", orNull(t.Serial)},
		{"limit", TxnSizeMax},
		{"group", group},
		{"slot", under.Slot},
		{"slot_epoch", under.Epoch},
		{"slot_serial", under.Serial},
		{"partition", parts},
		{"offset", offsets},
		{"leader_epoch", epochs},
		{"metadata", metadata},
	}))
}

// MarkerSegment is an uncompressed segment that holds one transaction marker.
type MarkerSegment struct {
	IDHi, IDLo   int64
	Timestamp    int64 // Unix milliseconds
	Header, Data []byte
}

// TxnEnded is the result of EndTxn.
type TxnEnded struct {
	Applied bool // false: the row had changed, and nothing was written
	Markers []StoredMarker
	Offsets []MovedOffset
}

// StoredMarker is a marker in the log.
type StoredMarker struct {
	SegmentResult
	Topic     uuid.UUID
	QueueID   int64
	Partition int64
}

// MovedOffset identifies an offset that a transaction committed.
type MovedOffset struct {
	Topic     uuid.UUID
	Partition int64
	Group     string
}

// txnEndedJSON is one result of txn_end.
type txnEndedJSON struct {
	Markers markerList `json:"marker_list"`
	Offsets []MovedOffset
}

// markerList is one result of txn_end_markers, whose header has the format.
type markerList []StoredMarker

func (l *markerList) UnmarshalText(text []byte) error {
	for marker := range strings.SplitSeq(string(text), ",") {
		var m StoredMarker
		var created, open, abort int64
		field, rest, _ := strings.Cut(marker, " ")
		if err := m.Topic.UnmarshalText([]byte(field)); err != nil {
			return fmt.Errorf("marker %q: %w", marker, err)
		}
		for _, number := range []*int64{&m.QueueID, &m.Partition, &m.Base, &m.LogStart, &created, &open, &abort} {
			field, rest, _ = strings.Cut(rest, " ")
			n, err := strconv.ParseInt(field, 10, 64)
			if err != nil {
				return fmt.Errorf("marker %q: %w", marker, err)
			}
			*number = n
		}
		m.End, m.Next, m.CreatedAt, m.Txn = m.Base, m.Base+1, time.UnixMicro(created), txnMarks(open, abort)
		*l = append(*l, m)
	}
	return nil
}

// EndTxn gives a transactional id the producers, state and timeout of next, provided that
// its producer, serial and state are still those of was. The same commit ends an open
// transaction: it commits if next.State is TxnCompleteCommit, and aborts otherwise. A retry
// with the same call id returns the first attempt's result.
func (db *DB) EndTxn(ctx context.Context, call uuid.UUID, was, next TxnRow, m MarkerSegment) (TxnEnded, error) {
	return only(db.endTxns(ctx, txnEndSQL, []TxnEnd{{Call: call, Was: was, Next: next, Marker: m}}))
}

// decode converts the result of a connection in a database epoch. It accepts nil.
func (result *txnEndedJSON) decode(epoch int32) TxnEnded {
	if result == nil {
		return TxnEnded{}
	}
	for i := range result.Markers {
		result.Markers[i].Epoch = epoch
	}
	return TxnEnded{Applied: true, Markers: result.Markers, Offsets: result.Offsets}
}

// ExpireTxnIDs examines up to rowsMax transactional ids above after, and deletes those that
// have no open transaction and were unused for idle. It returns the id to continue after,
// or "" at the end.
func (db *DB) ExpireTxnIDs(ctx context.Context, after string, rowsMax int, idle time.Duration) (string, error) {
	last, err := only(query[[]byte](ctx, db, txnExpireSQL, namedArgs{{"after", []byte(after)}, {"limit", rowsMax}, {"idle_ms", idle.Milliseconds()}}))
	return string(last), err
}

// DropHeldIDs lets a producer's open transaction go on without the ids that it waits for in a partition, and keeps it from committing.
// That needs lost, or an earlier such call of the transaction. It reports whether it has done so.
func (db *DB) DropHeldIDs(ctx context.Context, queue, partition, producer int64, lost bool) (bool, error) {
	rows, err := query[bool](ctx, db, txnDropHeldSQL, namedArgs{{"queue", queue}, {"partition", partition}, {"producer", producer}, {"lost", lost}})
	return len(rows) > 0, err
}

// LostDeadlock reports whether the open transaction of an id has lost a deadlock. With lost, it records that until the transaction ends.
func (db *DB) LostDeadlock(ctx context.Context, id string, lost bool) (bool, error) {
	rows, err := query[bool](ctx, db, txnLostDeadlockSQL, namedArgs{{"id", []byte(id)}, {"lost", lost}})
	return slices.Contains(rows, true), err
}
