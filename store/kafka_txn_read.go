package store

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// TxnState is the state of a transactional id, under Kafka's name. There are no Prepare
// states, because a transaction ends in one commit.
type TxnState string

// The values of TxnState.
const (
	TxnEmpty          TxnState = "Empty"
	TxnOngoing        TxnState = "Ongoing"
	TxnCompleteCommit TxnState = "CompleteCommit"
	TxnCompleteAbort  TxnState = "CompleteAbort"
)

// ProducerEpoch is a producer id with its epoch. Both are -1 for no producer.
type ProducerEpoch struct {
	ID    int64
	Epoch int16
}

// TxnRow is a transactional id and its latest transaction.
type TxnRow struct {
	ID         string
	Producer   ProducerEpoch
	Previous   ProducerEpoch // before the last epoch bump, while it may retry its request
	State      TxnState
	Serial     int64 // the number of transactions begun
	V2         bool  // the transaction began under transaction version 2
	Timeout    time.Duration
	StartedAt  time.Time      // zero if the producer has begun no transaction
	Age        time.Duration  // since StartedAt, by the database's clock
	Partitions []TxnPartition // of the open transaction; only FindTxn sets it
}

// TxnPartition is a partition in which a transaction has records or an offset.
type TxnPartition struct {
	Topic     uuid.UUID
	Partition int64
	Queue     string
	Number    int32
}

func scanTxn(row pgx.CollectableRow) (t TxnRow, err error) {
	var (
		id        []byte
		timeoutMs int64
		started   *time.Time
		now       time.Time
	)
	err = row.Scan(&id, &t.Producer.ID, &t.Producer.Epoch, &t.Previous.ID, &t.Previous.Epoch, &t.State, &t.Serial, &t.V2,
		&timeoutMs, &started, &now, &t.Partitions)
	t.ID, t.Timeout = string(id), time.Duration(timeoutMs)*time.Millisecond
	if started != nil {
		t.StartedAt, t.Age = *started, now.Sub(*started)
	}
	return t, err
}

// FindTxn returns a transactional id, or ErrNotFound.
func (db *DB) FindTxn(ctx context.Context, id string) (TxnRow, error) {
	return only(queryRows(ctx, db, txnFindSQL, namedArgs{{"id", []byte(id)}}, scanTxn))
}

// TxnSerial returns the serial of an id's open transaction, or else of its next one.
func (db *DB) TxnSerial(ctx context.Context, id string) (int64, error) {
	return only(query[int64](ctx, db, txnSerialSQL, namedArgs{{"id", []byte(id)}}))
}

// ListTxns returns up to rowsMax transactional ids above after, in order.
func (db *DB) ListTxns(ctx context.Context, after string, rowsMax int) ([]TxnRow, error) {
	return queryRows(ctx, db, txnListSQL, namedArgs{{"after", []byte(after)}, {"limit", rowsMax}}, scanTxn)
}

// OpenTxnOf returns the transactional id under which a producer has an open transaction,
// or ErrNotFound.
func (db *DB) OpenTxnOf(ctx context.Context, producer int64) (TxnRow, error) {
	id, err := only(query[[]byte](ctx, db, txnOfProducerSQL, namedArgs{{"producer", producer}}))
	if err != nil {
		return TxnRow{}, err
	}
	return db.FindTxn(ctx, string(id))
}

// OpenTxns summarizes the open transactions of the cluster.
type OpenTxns struct {
	Count         int
	OldestSeconds float64
	Overdue       [][]byte // transactional ids that have timed out
}

// OpenTxns returns the summary, with up to overdueMax ids.
func (db *DB) OpenTxns(ctx context.Context, overdueMax int) (OpenTxns, error) {
	return only(queryRows(ctx, db, txnOpenSQL, namedArgs{{"overdue_max", overdueMax}}, pgx.RowToStructByPos[OpenTxns]))
}

// PendingOffsets returns the partitions in which an open transaction holds an offset of a group.
func (db *DB) PendingOffsets(ctx context.Context, group string) ([]TxnPartition, error) {
	return queryRows(ctx, db, txnPendingSQL, namedArgs{{"group", group}}, pgx.RowToStructByPos[TxnPartition])
}
