package writer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/dedup"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// An id whose original is in an open Kafka transaction is held: it can be neither dropped nor stored.
// Its write fails with a retriable error, and so does the rest of its push in that partition. The other
// entries of the flush go on. A Kafka producer's later batches are refused by their sequence, with the same error,
// or else by AppendItem.Halt.

// Push retries a held message with heldBackoff for heldWaitMax, because most transactions are short.
const heldWaitMax = 2 * time.Second

var heldBackoff = delay.Backoff{Min: 5 * time.Millisecond, Max: 200 * time.Millisecond}

var (
	errBehindHeld = fmt.Errorf("an earlier message for this partition waits: %w", queentype.ErrIDHeld)
	// errUnconfirmed ends a flush that must not be encoded again. See flush.mayChange.
	errUnconfirmed = fmt.Errorf("%w: the database did not confirm an earlier attempt; retry", queentype.ErrOutcomeUnknown)
)

// mayChange reports whether the flush can be sent without the messages that a result names. An attempt
// with a lost response may still arrive. That is harmless only if SQL would refuse it too, which is not
// certain once a transaction or a consumer can release the id.
func (f *flush) mayChange(r *store.SegmentResult) bool {
	released := r.Status == store.SegmentHeld ||
		r.Status == store.SegmentDuplicates && f.p.Queue.Desc.Load().Options.DedupUntilCompleted
	return !f.unknown || !released
}

// failHeld fails the entries with a held id, from that id on.
func (w *Writer) failHeld(ctx context.Context, f *flush, r *store.SegmentResult) {
	f.unfold() // a leader may fail only for its place in its push
	for i, e := range f.kafka {
		if r.Verdicts[i] == store.PartDeadlock {
			w.metrics.deadlocks.Inc()
			w.log.Info("a transaction must abort, because it and an older one wait for each other's ids",
				"transactional_id", e.txn.id, "queue", f.p.Queue.Name())
			if !e.txn.deadlockAtCommit {
				w.failEntry(e, queentype.ErrIDDeadlock)
			}
		}
	}
	w.CountHeld(len(r.Dups) + len(r.Withheld))
	held := map[dedup.Hash]bool{}
	var loser *entry
	for _, d := range r.Dups {
		held[f.call.Hashes[d.Index]] = true
		e, delta := f.record(int(d.Index))
		if e == nil || e.done() {
			continue
		}
		if e != loser {
			doomed := w.forbidCommit(ctx, f, e, r.Verdicts[slices.Index(f.kafka, e)])
			if !doomed {
				w.failEntry(e, queentype.ErrIDHeld)
				continue
			}
			loser, e.first = e, -1
		}
		e.drop(delta)
	}
	for _, d := range r.Withheld {
		held[f.call.Withheld[d.Index]] = true
	}
	for _, e := range f.seg.entries {
		e.failFromHeld(held)
	}
}

// forbidCommit keeps the transaction of a held batch from committing, if it has lost a deadlock and is to learn
// of that at its commit. It reports whether that is durable, so that the held records can be dropped.
func (w *Writer) forbidCommit(ctx context.Context, f *flush, e *entry, v store.PartVerdict) bool {
	if e.txn == nil || !e.txn.deadlockAtCommit {
		return false
	}
	dropped, err := w.db.DropHeldIDs(ctx, f.p.Queue.ID, f.p.ID, e.info.ProducerID, v == store.PartDeadlock)
	return err == nil && dropped // after an error the batch stays held, and its retry asks again
}

// shareDeadlock returns the error to report for a batch of a transaction. Once the transaction has lost a
// deadlock at any broker, its held batches get that error too, because a retry would only delay the abort.
// It runs when the caller takes the result, which can be long after the flush.
func (w *Writer) shareDeadlock(ctx context.Context, transactionalID string, refusal error) error {
	lost := errors.Is(refusal, queentype.ErrIDDeadlock)
	if !lost && !errors.Is(refusal, queentype.ErrIDHeld) {
		return refusal
	}
	ctx, cancel := context.WithTimeout(ctx, w.cfg.Retrier.CallTimeout)
	defer cancel()
	recorded, err := w.db.LostDeadlock(ctx, transactionalID, lost)
	if err != nil || !recorded { // the refusal is correct in either case
		return refusal
	}
	return queentype.ErrIDDeadlock
}

// failFromHeld fails an entry's messages from the first that has a held id or follows one.
func (e *entry) failFromHeld(held map[dedup.Hash]bool) {
	behind := e.behindHeld
	for _, it := range e.items {
		switch {
		case it.settled:
		case behind:
			it.settle(queentype.Failed, uuid.UUID{}, -1, errBehindHeld)
		case held[it.hash]:
			it.settle(queentype.Failed, uuid.UUID{}, -1, queentype.ErrIDHeld)
			behind = true
		}
	}
	if behind && e.next != nil {
		e.next.behindHeld = true
	}
}

// pushRetries decides which failed messages of a push are sent again. The zero value is ready to use.
type pushRetries struct {
	stale, held int // attempts so far
	heldSince   time.Time
}

// next returns the indexes of the results to retry, and the pause before that.
func (r *pushRetries) next(out []queentype.Pushed, now time.Time) (at []int, pause time.Duration) {
	var stale, held bool
	for i := range out {
		switch err := out[i].Err; {
		case err == nil:
		case errors.Is(err, errStaleRoute):
			at, stale = append(at, i), true
		case errors.Is(err, queentype.ErrIDHeld):
			at, held = append(at, i), true
		}
	}
	if stale {
		r.stale++
	}
	if held {
		if r.held == 0 {
			r.heldSince = now
		}
		pause = heldBackoff.Delay(r.held)
		r.held++
	}
	if r.stale >= routeAttempts || held && !stale && now.Sub(r.heldSince) >= heldWaitMax {
		return nil, 0
	}
	return at, pause
}
