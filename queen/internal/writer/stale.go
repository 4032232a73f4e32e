package writer

import (
	"context"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/healthwatch"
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
					w.failEntry(e, errRefused)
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

// errRefused is the error of a write that does not wait for the next heartbeat.
var errRefused = dbcall.Wrap("append", healthwatch.ErrNoHeartbeat)

// abandoned reports whether an entry had to wait for a heartbeat, and could become a copy of its client's retry.
// A Kafka client gives no sign when it stops waiting, so only the batches of idempotent producers may wait.
func (w *Writer) abandoned(e *entry) bool {
	switch {
	case e.request == nil || e.holds == w.holds.Load():
		return false
	case e.batch != nil:
		return e.info.ProducerID < 0
	}
	return e.request.Err() != nil
}
