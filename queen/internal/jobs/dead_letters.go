package jobs

import (
	"context"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/share"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// DeadLetterConfig configures a DeadLetterQueue.
type DeadLetterConfig struct {
	DB      *store.DB          // runs the SQL calls
	Retrier *dbcall.Retrier    // retries calls whose outcome is unknown
	Catalog *catalog.Catalog   // resolves queues and partitions
	Shares  *share.RecordLocks // caches the state of unordered groups and share groups

	// OnReplay reports that a group has messages available in a partition again.
	OnReplay func(group string, p *catalog.Partition)

	Responses *reader.ResponseBudget // limits the pages of a list or replay
}

// DeadLetterQueue manages dead letters.
type DeadLetterQueue struct {
	db        *store.DB
	retrier   *dbcall.Retrier
	catalog   *catalog.Catalog
	shares    *share.RecordLocks
	responses *reader.ResponseBudget
	onReplay  func(group string, p *catalog.Partition)
}

// NewDeadLetterQueue returns a DeadLetterQueue. It starts no goroutines.
func NewDeadLetterQueue(cfg DeadLetterConfig) *DeadLetterQueue {
	return &DeadLetterQueue{
		db:        cfg.DB,
		retrier:   cfg.Retrier,
		catalog:   cfg.Catalog,
		shares:    cfg.Shares,
		responses: cfg.Responses,
		onReplay:  cfg.OnReplay,
	}
}

// PurgeDeadLetters deletes all matching dead letters, ignoring Limit, and returns their
// number.
func (svc *DeadLetterQueue) PurgeDeadLetters(ctx context.Context, q queentype.DeadQuery) (int, error) {
	s, err := svc.scanFrom(ctx, q, replayCursor{})
	if err != nil {
		return 0, err
	}
	n := 0
	for !s.done {
		ids, err := s.nextIDs(ctx)
		if err != nil {
			return n, err
		}
		if len(ids) == 0 {
			continue
		}
		deleted, err := svc.deleteLetters(ctx, ids)
		if err != nil {
			return n, dbcall.Wrap("purge dead letters", err)
		}
		n += deleted
	}
	return n, svc.retrier.AwaitStandby(ctx)
}

// deleteLetters deletes dead letters and returns their number.
func (svc *DeadLetterQueue) deleteLetters(ctx context.Context, ids []int64) (n int, err error) {
	call := uuid.Must(uuid.NewV7())
	err = svc.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		n, err = svc.db.DeleteDeadLetters(ctx, call, ids)
		return err
	})
	return n, err
}
