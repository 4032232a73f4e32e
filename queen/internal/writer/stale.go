package writer

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/health"
	"queenmq/queen/queentype"
)

// A write waits in its place for as long as its client does. Once the client may have sent it again, it must not be
// stored any more, because it would be a copy and could follow newer writes. Only the batches of idempotent producers
// need no such care.

const (
	// delayedAfter is the wait after which a write is dropped if its client has left. A client that leaves sooner
	// probably never meant to wait for the response.
	delayedAfter = time.Second
	// commitMarginMax is how long before its deadline a batch is no longer sent, because the response would be late.
	commitMarginMax = time.Second
)

var (
	errNotSent = fmt.Errorf("%w: PostgreSQL did not take the write in time; it may be slow or down, or lack its synchronous standby", queentype.ErrUnavailable)
	errHalted  = fmt.Errorf("%w: another batch of this connection has failed, so this one was not stored; retry", queentype.ErrUnavailable)
)

// origin describes the request of an entry when the writer accepted it. It is zero for a staged entry.
type origin struct {
	request  context.Context // ends when the client stops waiting
	term     context.Context
	accepted time.Time
	deadline time.Time    // until which failed calls are retried
	halt     *atomic.Bool // see AppendItem.Halt
	sentOnce bool         // a batch with neither a halt nor a producer id, as with acks=0: its client never retries
}

func (w *Writer) originOf(request context.Context) origin {
	return origin{request: request, term: w.cfg.Health.Now().Term, accepted: time.Now(), deadline: w.cfg.Retrier.Deadline(request)}
}

// failed halts the client's other batches if it will retry this one.
func (o *origin) failed(err error) {
	if o.halt != nil && isRetriable(err) {
		o.halt.Store(true)
	}
}

// retrier returns the Retrier of a write. A shutdown does not cut short the retries of a write that is sent once.
func (w *Writer) retrier(once bool) *dbcall.Retrier {
	if once {
		return w.cfg.Retrier.Unstopped()
	}
	return w.cfg.Retrier
}

func (w *Writer) retrierOf(f *flush) *dbcall.Retrier {
	return w.retrier(slices.ContainsFunc(f.seg.entries, func(e *entry) bool { return !e.stale && e.sentOnce }))
}

// dropStale fails the writes that their clients have probably sent again, and returns the flushes that are left.
// changed is set if it has encoded one of them again.
func (w *Writer) dropStale(ctx context.Context, flushes []*flush, now time.Time) (left []*flush, changed bool) {
	left = flushes[:0]
	for _, f := range flushes {
		switch {
		case slices.ContainsFunc(f.seg.entries, (*entry).termEnded):
			w.fail(f, w.clientError(f, health.ErrCutOff))
		case !f.isStale(now):
		case f.unknown:
			w.fail(f, w.clientError(f, errNotSent))
		default:
			f.unfold()
			for _, e := range f.seg.entries {
				if err := e.refusal(now); err != nil {
					w.failEntry(e, err)
					e.stale = true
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

// isStale reports whether the flush must not be sent as it is. After an unknown outcome it can only be repeated whole,
// which is worthwhile while any of its clients waits.
func (f *flush) isStale(now time.Time) bool {
	if f.unknown {
		return !slices.ContainsFunc(f.seg.entries, func(e *entry) bool { return e.wanted(now) })
	}
	return slices.ContainsFunc(f.seg.entries, func(e *entry) bool { return e.refusal(now) != nil })
}

// termEnded reports whether the broker has been cut off since it accepted the entry.
func (e *entry) termEnded() bool { return !e.stale && e.term != nil && e.term.Err() != nil }

// wanted reports whether the entry's client may still count on this write.
func (e *entry) wanted(now time.Time) bool {
	switch {
	case e.stale:
		return false
	case e.request == nil || e.request.Err() == nil:
		return true
	}
	deadline, limited := e.request.Deadline()
	timedOut, delayed := limited && !now.Before(deadline), now.Sub(e.accepted) >= delayedAfter
	if e.batch != nil && e.halt == nil { // such as acks=0, whose producer may disconnect and never retries
		return !timedOut || !delayed
	}
	return !timedOut && !delayed
}

// refusal returns the error of an entry that was not sent yet and must not be any more, or nil.
func (e *entry) refusal(now time.Time) error {
	switch {
	case e.stale, e.batch != nil && e.info.ProducerID >= 0:
		return nil
	case !e.wanted(now):
		return errNotSent
	case e.halt == nil:
		return nil
	}
	if deadline, ok := e.request.Deadline(); ok && deadline.Sub(now) < min(commitMarginMax, deadline.Sub(e.accepted)/4) {
		return errNotSent
	}
	if e.halt.Load() {
		return errHalted
	}
	return nil
}

// sendBy returns the earliest time at which a client of the flushes may be told to retry, or zero.
func sendBy(flushes []*flush, now time.Time) (by time.Time) {
	for _, f := range flushes {
		if f.isStale(now) { // it has become so during the wait for a connection
			return now.Add(-time.Minute)
		}
		for _, e := range f.seg.entries {
			if e.request != nil && (e.batch == nil || e.halt != nil) && e.wanted(now) {
				by = health.Earlier(by, health.SendBy(e.request))
			}
		}
	}
	return by
}
