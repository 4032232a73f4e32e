package reader

import (
	"context"
	"errors"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

var errEpochChanged = errors.New("the database epoch changed")

// confirmPrimary returns a retriable error unless the database of an epoch is still the primary. Call
// it before a response that makes a consumer reset its offset, because a former primary can keep
// serving reads. It cannot commit without its synchronous standby, so one commit is the proof.
func (rd *Reader) confirmPrimary(ctx context.Context, epoch int32) error {
	ctx, cancel := context.WithTimeout(ctx, rd.cfg.CallTimeout)
	defer cancel()
	err := rd.db.AwaitStandby(ctx)
	if err == nil && rd.db.Incarnation().Epoch != epoch {
		err = errEpochChanged // the commit may have gone to the new primary
	}
	if err != nil {
		return &dbcall.Error{Op: "confirm the log end", Kind: queentype.ErrUnavailable, Cause: err}
	}
	return nil
}

// confirmEnds applies confirmPrimary to the items whose offset is beyond the log end.
func (rd *Reader) confirmEnds(ctx context.Context, items []*readState, reads []store.SpanRead) {
	beyond := func(s *readState) bool {
		return s.item.Offset > s.result.HighWatermark && errors.Is(s.result.Err, queentype.ErrOffsetOutOfRange)
	}
	first := slices.IndexFunc(items, beyond)
	if first < 0 {
		return
	}
	err := rd.confirmPrimary(ctx, reads[first].Incarnation)
	for _, s := range items[first:] {
		if err != nil && beyond(s) {
			s.result = errorResult(err)
		}
	}
}
