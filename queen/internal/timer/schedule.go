package timer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/budget"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Timers schedules and cancels timers in one call, all or nothing.
func (svc *Scheduler) Timers(ctx context.Context, ops []queentype.TimerOp) ([]queentype.TimerResult, error) {
	ctx = svc.retrier.Health.WithTerm(ctx)
	call, err := ToStore(ops)
	if err != nil || len(ops) == 0 {
		return nil, err
	}
	forecast, _, err := svc.Check(ctx, ops, call)
	if err != nil {
		return nil, err
	}
	id := uuid.Must(uuid.NewV7())
	var got []store.TimerResult
	var wait LockWait
	for uncertain := false; got == nil; {
		var locked *store.TimerLockedError
		err = svc.retrier.UntilAvailable(ctx, "timers", func(ctx context.Context, again bool) (err error) {
			uncertain = uncertain || again
			got, err = svc.db.Timers(ctx, id, call)
			if errors.As(err, &locked) {
				return nil
			}
			return err
		})
		if err == nil && locked != nil {
			err = wait.Pause(ctx, LockedError(&ops[locked.Op]))
		}
		if err != nil {
			return nil, Uncertain(err, uncertain)
		}
	}
	svc.NotifyScheduled(ops)
	return FromStore(ops, call, got, forecast), nil
}

// Timer returns a pending timer. found is false if it does not exist or has fired.
func (svc *Scheduler) Timer(ctx context.Context, queue, key string) (t queentype.PendingTimer, found bool, err error) {
	if err := cmp.Or(queentype.ValidateName("queue", queue), queentype.ValidateKey("timer key", key)); err != nil {
		return t, false, err
	}
	r, err := svc.db.Timer(ctx, queue, key)
	if errors.Is(err, store.ErrNotFound) {
		return t, false, nil
	}
	if err != nil {
		return t, false, dbcall.Wrap("read timer", err)
	}
	timers, routes := svc.describe(ctx, queue, r)
	t, route := timers[0], &routes[0]
	if route.Err == nil {
		t.Destination = route.Partition.Name
	}
	if t.Repeat == nil && route.Err == nil && route.Message().ID != nil {
		var until map[*writer.Route]time.Time
		until, err = svc.writer.DuplicateUntil(ctx, []*writer.Route{route})
		t.Duplicate = until[route].After(t.DeliverAt)
	}
	return t, err == nil, err
}

// ListTimers returns a queue's pending timers with keys greater than after, in key order, and
// whether more follow. limit defaults to TimerPageDefault and is capped at TimerPageMax.
// With failing, it lists only the timers with a failed attempt.
// room may be nil, and is as in queentype.JobQuery.
func (svc *Scheduler) ListTimers(ctx context.Context, queue, after string, limit int, failing bool, room *queentype.AnswerRoom) (page []queentype.PendingTimer, more bool, err error) {
	if err := queentype.ValidateName("queue", queue); err != nil {
		return nil, false, err
	}
	if after != "" {
		if err := queentype.ValidateKey("after", after); err != nil {
			return nil, false, err
		}
	}
	if limit <= 0 {
		limit = queentype.TimerPageDefault
	}
	limit = min(limit, queentype.TimerPageMax)
	list := svc.db.ListTimers
	if failing {
		list = svc.db.ListFailingTimers
	}
	memory, err := svc.cfg.Responses.Page(ctx, room)
	if err != nil {
		return nil, false, err
	}
	defer memory.Close()
	var rows []store.TimerRow
	for last := false; !last && !more; {
		n := min(limit+1-len(rows), memory.Rows(queentype.IDBytesMax))
		step, err := list(ctx, queue, after, n)
		if err != nil {
			return nil, false, dbcall.Wrap("list timers", err)
		}
		last = len(step) < n
		for _, row := range step {
			more = len(rows) == limit || memory.Full()
			if more {
				break
			}
			memory.Used += budget.RowOverhead + budget.TextSize(row.Key) + budget.TextSize(row.ID) + len(row.Repeat) + errorBytesMax
			rows, after = append(rows, row), row.Key
		}
	}
	page, _ = svc.describe(ctx, queue, rows...)
	for i := range page {
		page[i].RecordKey = nil // it only said that there is a key
	}
	return page, more, nil
}

func pendingTimer(r *store.TimerRow) queentype.PendingTimer {
	base := queentype.IDBase{Hi: r.IDHi, Lo: r.IDLo}
	t := queentype.PendingTimer{
		Key: r.Key, ID: transactionID(r.ID, base), MessageID: base.ID(0), DeliverAt: r.DeliverAt, Attempts: r.Attempts, Payload: r.Payload,
		RecordKey: r.RecordKey, Headers: headersFromStore(r.Headers),
	}
	if r.Partition != nil {
		t.Partition = *r.Partition
	}
	if r.LastError != nil {
		t.LastError = *r.LastError
	}
	var err error
	t.Repeat, err = describeRule(r.Repeat, r.DeliverAt)
	if err != nil {
		t.LastError = errorText(err)
	}
	return t
}

// ToStore validates operations, assigns message ids and converts them for the store.
func ToStore(ops []queentype.TimerOp) ([]store.TimerOp, error) {
	if len(ops) > queentype.TimerOpsMax {
		return nil, fmt.Errorf("%w: %d timers, %d are allowed in a call", queentype.ErrInvalidRequest, len(ops), queentype.TimerOpsMax)
	}
	now := time.Now()
	call := make([]store.TimerOp, len(ops))
	for i := range ops {
		o := &ops[i]
		if err := validateOp(o); err != nil {
			return nil, err
		}
		c := store.TimerOp{Op: "cancel", Queue: o.Queue, Key: o.Key}
		if !o.Cancel {
			base := segment.NewIDBase(now)
			c.Op, c.IDHi, c.IDLo, c.ID, c.Payload, c.DelayMs = "schedule", base.Hi, base.Lo, o.ID, o.Payload, o.Delay.Milliseconds()
			c.RecordKey, c.Headers, c.Author = o.RecordKey, headersToStore(o.Headers), o.Author
			if o.DeliverAt.After(time.Unix(0, 0)) { // rounded up, so that the timer never fires early
				c.At = o.DeliverAt.Add(time.Microsecond - 1).Truncate(time.Microsecond).UTC()
			}
			var err error
			c.Repeat, err = storedRule(o)
			if err != nil {
				return nil, err
			}
			if c.Repeat == nil {
				c.ID = transactionID(o.ID, base)
			} else {
				c.DelayMs = o.Every.Milliseconds()
			}
			if o.Partition != "" {
				c.Partition = &o.Partition
			}
		}
		call[i] = c
	}
	return call, nil
}

func validateOp(o *queentype.TimerOp) error {
	if err := queentype.ValidateKey("timer key", o.Key); err != nil {
		return err
	}
	if o.Cancel {
		return queentype.ValidateName("queue", o.Queue)
	}
	if err := record.ValidateMessage(&queentype.Message{Queue: o.Queue, Partition: o.Partition, ID: o.ID, Headers: o.Headers}); err != nil {
		return err
	}
	size := len(o.Payload) + len(o.RecordKey) + record.HeadersSize(o.Headers)
	switch {
	case size > queentype.TimerPayloadBytesMax:
		return fmt.Errorf("%w: the payload, key and headers of timer %q have %d bytes, %d are allowed; each header counts %d bytes besides its name and value",
			queentype.ErrTooLarge, o.Key, size, queentype.TimerPayloadBytesMax, queentype.HeaderOverhead)
	case o.Payload == nil && o.RecordKey == nil:
		return fmt.Errorf("%w: timer %q: a message without a payload is a tombstone, which needs a key", queentype.ErrInvalidRequest, o.Key)
	case o.Delay != 0 && !o.DeliverAt.IsZero():
		return fmt.Errorf("%w: timer %q has both a delay and a due time; set only one", queentype.ErrInvalidRequest, o.Key)
	case o.Delay > queentype.TimerHorizon || o.Delay < -queentype.TimerHorizon || time.Until(o.DeliverAt) > queentype.TimerHorizon:
		return fmt.Errorf("%w: timer %q must be due within 100 years", queentype.ErrInvalidRequest, o.Key)
	}
	return nil
}

// FromStore converts the store's results. call is the value ToStore returned for ops.
func FromStore(ops []queentype.TimerOp, call []store.TimerOp, got []store.TimerResult, forecast Forecast) []queentype.TimerResult {
	out := make([]queentype.TimerResult, len(got))
	for i, r := range got {
		out[i] = queentype.TimerResult{Status: queentype.TimerStatus(r.Status), DeliverAt: dbcall.TimeFromMicros(r.Deliver), ID: ops[i].ID}
		if ops[i].Cancel {
			continue
		}
		o, expected, base := &out[i], forecast[i], queentype.IDBase{Hi: call[i].IDHi, Lo: call[i].IDLo}
		if o.Status == queentype.TimerUnchanged {
			base = queentype.IDBase{Hi: r.IDHi, Lo: r.IDLo}
		}
		o.ID, o.MessageID = transactionID(call[i].ID, base), base.ID(0)
		switch {
		case r.ID != nil && string(r.ID) != o.MessageID.String(): // the timer that was kept has an id of its own
			o.ID = r.ID
		case expected.id != nil && call[i].Repeat == nil:
			o.ID = expected.id
		}
		o.Repeat, _ = describeRule(call[i].Repeat, o.DeliverAt) // ToStore has validated it
		o.Duplicate = expected.duplicateUntil.After(o.DeliverAt)
	}
	return out
}
