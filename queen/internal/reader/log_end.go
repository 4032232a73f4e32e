package reader

import (
	"context"
	"errors"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

var errEpochChanged = errors.New("the database epoch changed")

// confirmEnds makes sure that no offset is reported as beyond the log end by a former primary,
// which can still serve reads after a promotion. The consumer would reset a valid offset. A former
// primary cannot commit, because its synchronous standby has left, so one commit is the proof.
// Without it, the items get a retriable error.
func (rd *Reader) confirmEnds(ctx context.Context, items []*readState, reads []store.SpanRead) {
	beyond := func(s *readState) bool {
		return s.item.Offset > s.result.HighWatermark && errors.Is(s.result.Err, model.ErrOffsetOutOfRange)
	}
	first := slices.IndexFunc(items, beyond)
	if first < 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, rd.cfg.CallTimeout)
	defer cancel()
	err := rd.db.AwaitStandby(ctx)
	if err == nil && rd.db.Incarnation().Epoch != reads[first].Incarnation {
		err = errEpochChanged // the commit may have gone to the new primary
	}
	for _, s := range items[first:] {
		if err != nil && beyond(s) {
			s.result = errorResult(&dbcall.Error{Op: "confirm the log end", Kind: model.ErrUnavailable, Cause: err})
		}
	}
}
