package queen

import (
	"context"
	"time"

	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The package that defines each type documents its fields and methods.
type (
	TxnProducer = queentype.TxnProducer
	TxnEnd      = queentype.TxnEnd
	TxnEnded    = queentype.TxnEnded
	TxnInfo     = queentype.TxnInfo

	// TxnState is the state of a transactional id, under Kafka's name.
	TxnState = store.TxnState
	// AbortedTxn is the offset range of an aborted transaction in one partition.
	AbortedTxn = store.AbortedTxn
)

// The states of a transactional id.
const (
	TxnEmpty          = store.TxnEmpty
	TxnOngoing        = store.TxnOngoing
	TxnCompleteCommit = store.TxnCompleteCommit
	TxnCompleteAbort  = store.TxnCompleteAbort
)

// The errors of Kafka transactions. They are listed in TxnErrors, and not in Errors.
var (
	ErrUnknownTransactionalID = model.ErrUnknownTransactionalID
	ErrProducerIDMapping      = model.ErrProducerIDMapping
	ErrInvalidTxnState        = model.ErrInvalidTxnState
	ErrInvalidTxnTimeout      = model.ErrInvalidTxnTimeout
	ErrTxnChanged             = model.ErrTxnChanged
	ErrNotAttempted           = model.ErrNotAttempted
	ErrUnstableOffset         = model.ErrUnstableOffset
	TxnErrors                 = model.TxnErrors
)

// The errors of a write whose id is in another open Kafka transaction. Nothing was stored.
var (
	// ErrIDHeld is an ErrUnavailable. Retry until that transaction has ended.
	ErrIDHeld = model.ErrIDHeld
	// ErrIDDeadlock is an ErrInvalidRecord. That transaction also waits for the writer's, which must abort.
	ErrIDDeadlock = model.ErrIDDeadlock
)

// FeatureLevel returns the cluster's feature level as last read.
func (e *Engine) FeatureLevel() int32 { return int32(e.db.FeatureLevel()) }

// InitTxnProducer gives a transactional id to a producer. It aborts an open transaction and
// fences earlier producers. p.Producer.ID is -1, unless a running producer asks for a new epoch.
func (e *Engine) InitTxnProducer(ctx context.Context, p TxnProducer, timeout time.Duration) (ProducerID, error) {
	return e.kafkaTxns.Init(ctx, p, timeout)
}

// AddTxnPartitions adds all partitions to a transaction, or none, and begins it if necessary.
// It returns the serial for TxnEnd. If a partition cannot be resolved, errs has an error for
// each ref, which is ErrNotAttempted for the valid ones.
func (e *Engine) AddTxnPartitions(ctx context.Context, p TxnProducer, refs []PartitionRef) (serial int64, errs []error, err error) {
	return e.kafkaTxns.AddPartitions(ctx, p, refs)
}

// AddTxnGroup lets a transaction commit offsets of a group, and begins it if necessary.
func (e *Engine) AddTxnGroup(ctx context.Context, p TxnProducer, group string) (serial int64, err error) {
	return e.kafkaTxns.AddGroup(ctx, p, group)
}

// CommitTxnOffsets is CommitOffsets for offsets that take effect if the transaction commits.
// With v2 it adds the group first. The caller checks group membership before and after.
func (e *Engine) CommitTxnOffsets(ctx context.Context, p TxnProducer, group string, under Fence, cs []Cursor, v2 bool) ([]Cursor, error) {
	return e.kafkaTxns.CommitOffsets(ctx, p, group, under, cs, v2)
}

// FetchStableOffsets is FetchOffsets, except that a partition with an offset pending in a
// transaction has ErrUnstableOffset.
func (e *Engine) FetchStableOffsets(ctx context.Context, group string, refs []PartitionRef) ([]Cursor, error) {
	return e.groupOffsets.FetchStable(ctx, group, refs)
}

// EndTxn commits or aborts a transaction in one PostgreSQL commit. It is safe to retry.
func (e *Engine) EndTxn(ctx context.Context, r TxnEnd) (TxnEnded, error) {
	return e.kafkaTxns.End(ctx, r)
}

// AbortTxn aborts a producer's whole transaction as a timeout would. It returns
// ErrInvalidTxnState unless the producer has an open transaction that includes the partition.
func (e *Engine) AbortTxn(ctx context.Context, producer ProducerID, ref PartitionRef) error {
	return e.kafkaTxns.Abort(ctx, producer, ref)
}

// DescribeTxn returns a transactional id, or ErrUnknownTransactionalID.
func (e *Engine) DescribeTxn(ctx context.Context, transactionalID string) (TxnInfo, error) {
	return e.kafkaTxns.Describe(ctx, transactionalID)
}

// ListTxns calls f for each transactional id of the cluster, in order, until f returns false.
func (e *Engine) ListTxns(ctx context.Context, f func(TxnInfo) bool) error {
	return e.kafkaTxns.List(ctx, f)
}
