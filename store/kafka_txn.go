package store

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

var (
	txnCreateSQL  = statement("txn_create")
	txnAddSQL     = statement("txn_add")
	txnOffsetsSQL = statementWithNames("txn_offsets")
	txnEndSQL     = statementWithNames("txn_end")
	txnExpireSQL  = statement("txn_expire")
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
	return only(writeRows(ctx, db, db.write, "create transactional id", pgx.RowTo[bool], txnCreateSQL, []byte(id), producer, timeout.Milliseconds()))
}

// AddToTxn adds partitions, and a group unless it is empty, to a transaction. It begins
// the transaction if necessary, and is idempotent.
func (db *DB) AddToTxn(ctx context.Context, t TxnRef, partitions []int64, group string) (TxnStatus, error) {
	return only(writeRows(ctx, db, db.write, "add to transaction", pgx.RowTo[TxnStatus], txnAddSQL,
		[]byte(t.ID), t.Producer.ID, t.Producer.Epoch, orNull(t.Serial), partitions, orNull(group), TxnSizeMax, true))
}

// AddToTxnBeforeAppend is AddToTxn without the wait for a WAL flush. The Append that follows
// makes it durable, or reports PartNotAdded if a crash lost it.
func (db *DB) AddToTxnBeforeAppend(ctx context.Context, t TxnRef, partitions []int64) (TxnStatus, error) {
	return only(pollRows(ctx, db, db.write, "add to transaction", pgx.RowTo[TxnStatus], txnAddSQL,
		[]byte(t.ID), t.Producer.ID, t.Producer.Epoch, orNull(t.Serial), partitions, nil, TxnSizeMax, false))
}

// AddTxnOffsets stores offsets that take effect if the transaction commits. It is idempotent.
func (db *DB) AddTxnOffsets(ctx context.Context, t TxnRef, group string, under Fence, cursors []CursorRow) (TxnStatus, error) {
	parts, offsets, epochs, metadata := cursorColumns(cursors)
	return only(writeRows(ctx, db, db.write, "add offsets to transaction", pgx.RowTo[TxnStatus], txnOffsetsSQL.text, txnOffsetsSQL.bind(namedArgs{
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
	})...))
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
	Partition int64
}

// MovedOffset identifies an offset that a transaction committed.
type MovedOffset struct {
	Topic     uuid.UUID
	Partition int64
	Group     string
}

// txnEndedJSON is the result of txn_end.
type txnEndedJSON struct {
	Markers []struct {
		Topic                             uuid.UUID
		Partition, Offset, Start, Created int64
		Open, Abort                       *int64
	}
	Offsets []MovedOffset
}

// EndTxn gives a transactional id the producers, state and timeout of next, provided that
// its producer, serial and state are still those of was. The same commit ends an open
// transaction: it commits if next.State is TxnCompleteCommit, and aborts otherwise. A retry
// with the same call id returns the first attempt's result.
func (db *DB) EndTxn(ctx context.Context, call uuid.UUID, was, next TxnRow, m MarkerSegment) (TxnEnded, error) {
	const verb = "end transaction"
	conn, err := db.write.Acquire(ctx)
	if err != nil {
		return TxnEnded{}, db.acquireError(verb, err)
	}
	defer conn.Release()
	ctx, cancel := db.withResponseTimeout(ctx)
	defer cancel()
	epoch := incarnationOf(conn.Conn()).Epoch
	var result *txnEndedJSON
	err = conn.QueryRow(ctx, txnEndSQL.text, txnEndSQL.bind(namedArgs{
		{"call", call},
		{"id", []byte(was.ID)},
		{"producer", was.Producer.ID},
		{"epoch", was.Producer.Epoch},
		{"serial", was.Serial},
		{"state", string(was.State)},
		{"next_producer", next.Producer.ID},
		{"next_epoch", next.Producer.Epoch},
		{"previous_id", next.Previous.ID},
		{"previous_epoch", next.Previous.Epoch},
		{"next_state", string(next.State)},
		{"timeout_ms", next.Timeout.Milliseconds()},
		{"id_hi", m.IDHi},
		{"id_lo", m.IDLo},
		{"timestamp", m.Timestamp},
		{"header", m.Header},
		{"data", m.Data},
		{"leader_epoch", epoch},
	})...).Scan(&result)
	if err := db.writeError(verb, conn.Conn(), err); err != nil {
		return TxnEnded{}, err
	}
	return result.decode(epoch), nil
}

// decode converts the result of a connection in a database epoch. It accepts nil.
func (result *txnEndedJSON) decode(epoch int32) TxnEnded {
	if result == nil {
		return TxnEnded{}
	}
	out := TxnEnded{Applied: true, Offsets: result.Offsets}
	for _, r := range result.Markers {
		out.Markers = append(out.Markers, StoredMarker{Topic: r.Topic, Partition: r.Partition, SegmentResult: SegmentResult{
			Epoch: epoch, Base: r.Offset, End: r.Offset, Next: r.Offset + 1, LogStart: r.Start,
			CreatedAt: time.UnixMicro(r.Created), Txn: txnMarks(orMinus1(r.Open), orMinus1(r.Abort)),
		}})
	}
	return out
}

// ExpireTxnIDs examines up to rowsMax transactional ids above after, and deletes those that
// have no open transaction and were unused for idle. It returns the id to continue after,
// or "" at the end.
func (db *DB) ExpireTxnIDs(ctx context.Context, after string, rowsMax int, idle time.Duration) (string, error) {
	last, err := only(pollRows(ctx, db, db.admin, "expire transactional ids", pgx.RowTo[[]byte], txnExpireSQL, []byte(after), rowsMax, idle.Milliseconds()))
	return string(last), err
}
