package writer

import (
	"context"
	"slices"
	"time"

	"queenmq/queen/internal/healthwatch"
	"queenmq/queen/internal/model"
)

// dropStale fails the writes that their clients have probably sent again, and returns the flushes that are left.
// changed is set if it has encoded one of them again.
func (w *Writer) dropStale(ctx context.Context, flushes []*flush) (left []*flush, changed bool) {
	now, left := time.Now(), flushes[:0]
	abandoned := func(e *entry) bool { return e.abandoned(now) }
	for _, f := range flushes {
		switch {
		case slices.ContainsFunc(f.seg.entries, (*entry).termEnded):
			w.fail(f, w.clientError(f, healthwatch.ErrCutOff))
		case !f.unknown && slices.ContainsFunc(f.seg.entries, abandoned):
			for _, e := range f.seg.entries {
				if abandoned(e) {
					w.failEntry(e, model.ErrTimedOut)
				}
			}
			f.state, changed = needsEncoding, true
			w.prepare(ctx, f)
		}
		if f.state == settled {
			w.finish(f)
		} else {
			left = append(left, f)
		}
	}
	return left, changed
}

// termEnded reports whether the broker has been cut off since it accepted the entry.
func (e *entry) termEnded() bool { return e.term != nil && e.term.Err() != nil }

// abandoned reports whether a batch's request has timed out, and nothing would recognize its retry as a copy.
func (e *entry) abandoned(now time.Time) bool {
	return !e.timeout.IsZero() && now.After(e.timeout) && e.info.ProducerID < 0 && e.ids == nil && !e.done()
}
