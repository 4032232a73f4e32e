package writer

import (
	"context"
	"slices"

	"queenmq/queen/internal/healthwatch"
	"queenmq/queen/internal/model"
)

// origin describes the request of an entry when the writer accepted it. It is zero for a staged entry.
type origin struct {
	request context.Context // ends when the client stops waiting
	term    context.Context
	holds   int64 // Writer.holds
}

func (w *Writer) originOf(request context.Context) origin {
	return origin{request, w.cfg.Health.Now().Term, w.holds.Load()}
}

// dropStale fails the writes that their clients have probably sent again, and returns the flushes that are left.
// changed is set if it has encoded one of them again.
func (w *Writer) dropStale(ctx context.Context, flushes []*flush) (left []*flush, changed bool) {
	left = flushes[:0]
	for _, f := range flushes {
		switch {
		case slices.ContainsFunc(f.seg.entries, (*entry).termEnded):
			w.fail(f, w.clientError(f, healthwatch.ErrCutOff))
		case !f.unknown && slices.ContainsFunc(f.seg.entries, w.abandoned):
			f.unfold()
			for _, e := range f.seg.entries {
				if w.abandoned(e) {
					w.failEntry(e, model.ErrTimedOut)
					e.origin = origin{}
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

// abandoned reports whether an entry had to wait for a heartbeat, and its client has given up. Storing it would
// add a copy of the client's retry. The batch of an idempotent producer stays, because its next batches need it.
func (w *Writer) abandoned(e *entry) bool {
	idempotent := e.batch != nil && e.info.ProducerID >= 0
	return e.request != nil && e.holds != w.holds.Load() && e.request.Err() != nil && !idempotent
}
