package writer

import (
	"context"

	"queenmq/store"
)

// fastPathPause is how many flushes of a partition avoid the fast path after it skipped one. The
// usual causes last, such as a second broker that writes there, and each skip costs a round trip.
const fastPathPause = 16

// appendBundle makes the SQL call of a bundle, on the fast path if all its flushes fit.
func (w *Writer) appendBundle(ctx context.Context, bundle []*flush) ([]store.SegmentResult, error) {
	segs := make([]store.Segment, len(bundle))
	// A skipped flush may be alone because its partition is locked, and must not hold a flusher then.
	wait, fast := len(bundle) == 1 && bundle[0].lane != laneSkipped, true
	for i, f := range bundle {
		segs[i] = f.call
		wait = wait || f.unknown // the row may be held by our own lost attempt
		fast = f.mayTakeFastPath() && fast
		if state := stateOf(f.p); state.fastPathPause > 0 {
			state.fastPathPause--
		}
	}
	if fast {
		return w.db.AppendFast(ctx, segs)
	}
	return w.db.Append(ctx, segs, wait)
}

func (f *flush) mayTakeFastPath() bool {
	return stateOf(f.p).fastPathPause == 0 && !f.unknown && f.lane != laneIsolated && !f.claims && f.call.FitsFastPath()
}
