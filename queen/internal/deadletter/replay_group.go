package deadletter

import (
	"cmp"
	"context"
	"fmt"

	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

var (
	errUnfinished = fmt.Errorf("%w: the group has yet to finish this message, as after a seek; purge the dead letter, or replay it afterwards", model.ErrPolicy)
	errOrdered    = fmt.Errorf("%w: only a share group or an unordered group can get a message back, and this one is ordered or was deleted; "+
		"replay the dead letter to the queue instead", model.ErrGroupType)
)

// giveBack makes the message of a dead letter available again to its own group.
func (r *replay) giveBack(ctx context.Context, l *queentype.DeadLetter) (queentype.Pushed, error) {
	if r.ordered[l.Group] {
		return queentype.Pushed{}, errOrdered
	}
	m := &l.Message
	log, err := r.catalog.PartitionByName(ctx, l.Queue, m.Partition)
	if err != nil {
		return queentype.Pushed{}, err
	}
	letter, err := r.ids.check(ctx, l)
	if err != nil {
		return queentype.Pushed{}, err
	}
	status, err := r.shares.Replay(ctx, log, cmp.Or(l.Group, model.DefaultGroup), letter, m.Key)
	if err != nil {
		return queentype.Pushed{}, err
	}
	return r.givenBack(l, status)
}

// givenBack translates the status of a replay to a group.
func (r *replay) givenBack(l *queentype.DeadLetter, status store.ReplayStatus) (queentype.Pushed, error) {
	switch status {
	case store.ReplayOrdered:
		r.ordered[l.Group] = true
		return queentype.Pushed{}, errOrdered
	case store.ReplayUnfinished:
		return queentype.Pushed{}, errUnfinished
	case store.ReplayHeld:
		return queentype.Pushed{}, fmt.Errorf("%w; replay the dead letter once that has finished, or purge it", errHeld)
	case store.ReplayGone:
		return queentype.Pushed{}, fmt.Errorf("%w: the dead letter was purged or replayed meanwhile", model.ErrUnresolvable)
	default:
		m := &l.Message
		return queentype.Pushed{Status: queentype.Queued, MessageID: m.ID, TransactionID: m.TransactionID, Partition: m.Partition, Offset: m.Offset}, nil
	}
}
