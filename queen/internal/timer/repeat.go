package timer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	// dueHeader has the due time of an occurrence, in the format of the HTTP API.
	dueHeader = "queen-due-at"
	dueFormat = "2006-01-02T15:04:05.000Z"

	timesShown = 5 // of a repeating timer, in results

	timesChecked = 64 // of a timer with a fixed id
	// lateFiring allows for an id's window beginning when its occurrence is stored, which is after the due time.
	lateFiring = time.Minute
)

// storedRule validates how a timer repeats. It returns nil for a timer that fires once.
func storedRule(o *queentype.TimerOp) ([]byte, error) {
	rule := Rule{Cron: o.Cron, TimeZone: o.TimeZone, Every: o.Every}
	if rule == (Rule{}) {
		return nil, nil
	}
	schedule, err := rule.Parse()
	switch {
	case err != nil:
	case o.Delay != 0 || !o.DeliverAt.IsZero():
		err = errors.New("cron and every cannot be combined with a delay or a due time; set only one")
	case slices.ContainsFunc(o.Headers, func(h queentype.Header) bool { return h.Key == dueHeader }):
		err = errors.New("the broker sets the header " + dueHeader + " of a repeating timer; remove it")
	case len(o.Headers) >= queentype.HeadersMax:
		err = fmt.Errorf("a repeating timer has at most %d headers, because the broker adds %s", queentype.HeadersMax-1, dueHeader)
	default:
		return schedule.Encode(), nil
	}
	return nil, fmt.Errorf("%w: timer %q: %w", queentype.ErrInvalidRequest, o.Key, err)
}

// isDeclared reports whether a repeating timer is stored with the same message, so that it needs no more space.
// A worker that declares its timers must be able to start at the storage limit.
func (svc *Scheduler) isDeclared(ctx context.Context, c *store.TimerOp) bool {
	if c.Repeat == nil {
		return false
	}
	old, err := svc.db.Timer(ctx, c.Queue, c.Key)
	return err == nil && bytes.Equal(old.Payload, c.Payload) && bytes.Equal(old.RecordKey, c.RecordKey) && slices.EqualFunc(old.Headers, c.Headers, bytes.Equal)
}

// proposeTimes sets the first times of the timers with a cron expression, by the database's clock.
func (svc *Scheduler) proposeTimes(ctx context.Context, ops []queentype.TimerOp, call []store.TimerOp) error {
	var queues, keys []string
	var crons []*store.TimerOp
	for i := range ops {
		if c := &call[i]; c.Repeat != nil && ops[i].Cron != "" {
			queues, keys, crons = append(queues, c.Queue), append(keys, c.Key), append(crons, c)
		}
	}
	if crons == nil {
		return nil
	}
	var clocks []time.Time
	err := svc.retrier.UntilAvailable(ctx, "read the database's clock", func(ctx context.Context, _ bool) (err error) {
		clocks, err = svc.db.TimerClocks(ctx, queues, keys)
		return err
	})
	for i, now := range clocks {
		schedule, err := DecodeSchedule(crons[i].Repeat)
		if err != nil {
			return dbcall.Wrap("timers", err)
		}
		crons[i].Times = schedule.Upcoming(schedule.Next(now, now), now, timesShown)
	}
	return err
}

// nextTime returns the time to which a due timer moves when it fires, or zero if it does not repeat.
func nextTime(t *store.DueTimer) (time.Time, error) {
	if t.Repeat == nil {
		return time.Time{}, nil
	}
	schedule, err := DecodeSchedule(t.Repeat)
	if err != nil {
		return time.Time{}, err
	}
	polledAt := t.DueAt.Add(-t.Wait) // by the database's clock
	return schedule.Next(t.DeliverAt, polledAt), nil
}

// describeRule returns a stored rule with its next times, or nil for a timer that fires once. The broker's
// clock only decides which missed times are left out.
func describeRule(stored []byte, due time.Time) (*queentype.TimerRepeat, error) {
	if stored == nil {
		return nil, nil
	}
	schedule, err := DecodeSchedule(stored)
	repeat := &queentype.TimerRepeat{Cron: schedule.Cron, TimeZone: schedule.TimeZone, Every: schedule.Every, Next: []time.Time{due}}
	if err == nil {
		repeat.Next = schedule.Upcoming(due, time.Now(), timesShown)
	}
	return repeat, err
}

// checkFixedID refuses a repeating timer whose queue would drop occurrences as duplicates of earlier ones.
func checkFixedID(o *queentype.TimerOp, rule []byte, queue *queentype.QueueOptions) error {
	window := time.Duration(queue.DedupWindowSeconds) * time.Second
	if queue.WindowUnset() {
		window = queentype.DefaultDedupWindowSeconds * time.Second
	}
	if rule == nil || o.ID == nil || window == 0 || queue.DedupUntilCompleted {
		return nil
	}
	schedule, err := DecodeSchedule(rule)
	if err != nil {
		return err
	}
	now := time.Now()
	times := schedule.Upcoming(schedule.Next(now, now), now, timesChecked)
	for i := 1; i < len(times); i++ {
		if times[i].Sub(times[i-1]) < window+lateFiring {
			return fmt.Errorf("%w: timer %q repeats with the fixed id %.80q, which queue %q deduplicates for %s, so it would drop occurrences. "+
				"Omit the id. To skip an occurrence only while the previous job is unfinished, run: %s", queentype.ErrInvalidRequest, o.Key, o.ID, o.Queue,
				queentype.FormatExact(window.Milliseconds(), queentype.MillisecondUnits), queentype.SetOptionsCommand(o.Queue, "dedupUntil=completed"))
		}
	}
	return nil
}
