package store

import (
	"context"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/pgbinary"
)

// TxnAddition adds partitions to a transaction of version 2.
type TxnAddition struct {
	TxnRef
	Partitions []int64
}

// AddToTxnsBeforeAppend is AddToTxnBeforeAppend for several transactions in one call. It waits for
// no lock. An empty status means that the addition was skipped and must be made alone.
func (db *DB) AddToTxnsBeforeAppend(ctx context.Context, additions []TxnAddition) ([]TxnStatus, error) {
	n := len(additions)
	ids, producers, epochs := make([][]byte, n), make([]int64, n), make([]int32, n)
	partitions, partitionsAt := []int64{}, make([]int32, n+1)
	for i, a := range additions {
		ids[i], producers[i], epochs[i] = []byte(a.ID), a.Producer.ID, int32(a.Producer.Epoch)
		partitions = append(partitions, a.Partitions...)
		partitionsAt[i+1] = int32(len(partitions))
	}
	statuses := make([]TxnStatus, n)
	_, err := queryRows(ctx, db, txnsAddSQL, namedArgs{
		{"ids", ids},
		{"producers", producers},
		{"epochs", epochs},
		{"partitions", partitions},
		{"partitions_at", partitionsAt},
		{"limit", TxnSizeMax},
	}, func(row pgx.CollectableRow) (_ struct{}, err error) {
		var number int
		var status TxnStatus
		err = row.Scan(&number, &status)
		if err == nil {
			statuses[number-1] = status
		}
		return struct{}{}, err
	})
	return statuses, err
}

// TxnEnd holds the arguments of EndTxn.
type TxnEnd struct {
	Call      uuid.UUID
	Was, Next TxnRow
	Marker    MarkerSegment
}

// EndTxns is EndTxn for several transactions in one commit. Their markers are stored in order. It
// does nothing, and returns no results, if it meets a lock that is held for long. In that case, and
// after an error, pass each to EndTxn.
func (db *DB) EndTxns(ctx context.Context, ends []TxnEnd) ([]TxnEnded, error) {
	return db.endTxns(ctx, txnEndsSQL, ends)
}

// endTxns runs the statement txn_end or txn_ends.
func (db *DB) endTxns(ctx context.Context, s *sqlStatement, ends []TxnEnd) ([]TxnEnded, error) {
	conn, err := db.acquire(ctx, s)
	if err != nil {
		return nil, err
	}
	defer conn.Release()
	ctx, cancel := db.withResponseTimeout(ctx)
	defer cancel()
	epoch := incarnationOf(conn.Conn()).Epoch
	var results []*txnEndedJSON
	err = conn.QueryRow(ctx, s.text, s.bind(txnEndArgs(ends, epoch))...).Scan(&results)
	if err := db.callError(s, conn.Conn(), err); err != nil {
		return nil, err
	}
	var out []TxnEnded
	for _, r := range results {
		out = append(out, r.decode(epoch))
	}
	return out, nil
}

func txnEndArgs(ends []TxnEnd, epoch int32) namedArgs {
	return namedArgs{
		{"call", pgbinary.UUIDArray(column(ends, func(e *TxnEnd) [16]byte { return e.Call }))},
		{"id", column(ends, func(e *TxnEnd) []byte { return []byte(e.Was.ID) })},
		{"producer", column(ends, func(e *TxnEnd) int64 { return e.Was.Producer.ID })},
		{"epoch", column(ends, func(e *TxnEnd) int32 { return int32(e.Was.Producer.Epoch) })},
		{"serial", column(ends, func(e *TxnEnd) int64 { return e.Was.Serial })},
		{"state", column(ends, func(e *TxnEnd) string { return string(e.Was.State) })},
		{"next_producer", column(ends, func(e *TxnEnd) int64 { return e.Next.Producer.ID })},
		{"next_epoch", column(ends, func(e *TxnEnd) int32 { return int32(e.Next.Producer.Epoch) })},
		{"previous_id", column(ends, func(e *TxnEnd) int64 { return e.Next.Previous.ID })},
		{"previous_epoch", column(ends, func(e *TxnEnd) int32 { return int32(e.Next.Previous.Epoch) })},
		{"next_state", column(ends, func(e *TxnEnd) string { return string(e.Next.State) })},
		{"timeout_ms", column(ends, func(e *TxnEnd) int64 { return e.Next.Timeout.Milliseconds() })},
		{"id_hi", column(ends, func(e *TxnEnd) int64 { return e.Marker.IDHi })},
		{"id_lo", column(ends, func(e *TxnEnd) int64 { return e.Marker.IDLo })},
		{"timestamp", column(ends, func(e *TxnEnd) int64 { return e.Marker.Timestamp })},
		{"header", column(ends, func(e *TxnEnd) []byte { return e.Marker.Header })},
		{"data", column(ends, func(e *TxnEnd) []byte { return e.Marker.Data })},
		{"leader_epoch", epoch},
	}
}
