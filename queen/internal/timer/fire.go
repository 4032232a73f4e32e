package timer

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/segment"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// isolatedWait is how long a call of an isolated queue waits for a locked partition.
const isolatedWait = 250 * time.Millisecond

// share holds the due timers of a batch for one partition.
type share struct {
	writer.PartitionShare
	timers []store.DueTimer
	next   []time.Time // for each timer, the result of nextTime
	taken  bool        // another broker is firing some of them, or they were rescheduled
}

// route groups timers by ascending partition id. It postpones those that cannot fire.
func (svc *Scheduler) route(ctx context.Context, due []store.DueTimer) (shares []*share, err error) {
	queues := make([]string, len(due))
	for i := range due {
		queues[i] = due[i].Queue
	}
	missing, err := svc.publisher.MissingQueues(ctx, slices.Compact(queues)...)
	if err != nil {
		return nil, err
	}
	for queue := range missing {
		due, err = svc.dropDeleted(ctx, due, queue)
		if err != nil {
			return nil, err
		}
	}
	denials, err := svc.authorize(ctx, due, missing)
	if err != nil {
		return nil, err
	}
	var rejected []store.TimerDelay
	var read []store.DueTimer
	var msgs []queentype.Message
	var nexts []time.Time
	for i, t := range due {
		next, why := nextTime(&t)
		why = cmp.Or(denials[i], why)
		if why == nil && t.Repeat != nil { // each occurrence is new data, whereas another timer only moves its own
			why = svc.cfg.Storage.Refusal(t.Queue)
		}
		switch {
		case t.TooManyHeaders: // from an older release
			rejected = append(rejected, store.TimerDelay{Timer: t, By: retryHopeless, Why: errorText(queentype.ErrTooManyHeaders)})
		case why != nil:
			rejected = append(rejected, store.TimerDelay{Timer: t, By: retryDelay(t.Attempts), Why: errorText(why)})
		default:
			read, msgs, nexts = append(read, t), append(msgs, messageOf(&t)), append(nexts, next)
		}
	}
	routes := svc.writer.Route(ctx, msgs, writer.RouteStored)
	for i, t := range read {
		if why := routes[i].Err; why != nil {
			if _, ok := errors.AsType[*dbcall.Error](why); ok || ctx.Err() != nil {
				return nil, why // the next poll retries anyway
			}
			rejected = append(rejected, store.TimerDelay{Timer: t, By: retryDelay(t.Attempts), Why: errorText(explain(why, &msgs[i]))})
			continue
		}
		pinPartition(&routes[i], t.Key)
		p := routes[i].Partition
		at, found := slices.BinarySearchFunc(shares, p.ID, func(s *share, id int64) int { return cmp.Compare(s.Partition.ID, id) })
		if !found {
			shares = slices.Insert(shares, at, &share{PartitionShare: writer.PartitionShare{Partition: p}})
		}
		s := shares[at]
		s.timers, s.next, s.Routes = append(s.timers, t), append(s.next, nexts[i]), append(s.Routes, &routes[i])
	}
	return shares, svc.postpone(ctx, rejected)
}

// dropDeleted leaves out the timers of a missing queue that no longer exist. If they were read just before
// their queue was deleted, routing them would create it again.
func (svc *Scheduler) dropDeleted(ctx context.Context, due []store.DueTimer, queue string) ([]store.DueTimer, error) {
	var read []string
	for i := range due {
		if due[i].Queue == queue {
			read = append(read, due[i].Key)
		}
	}
	keys, err := svc.db.RemainingTimers(ctx, queue, read)
	gone := func(t store.DueTimer) bool { return t.Queue == queue && !slices.Contains(keys, t.Key) }
	return slices.DeleteFunc(slices.Clone(due), gone), dbcall.Wrap("poll due timers", err)
}

// pinPartition replaces a round-robin choice with a hash of the timer's key. Each cursor of a pass routes the timer
// again, and they must agree on which of them fires it.
func pinPartition(r *writer.Route, timerKey string) {
	if m := r.Message(); r.Count > 0 && m.Partition == "" && m.Key == nil && m.ID == nil {
		r.Partition = r.Partition.Queue.Partition(int32(crc32.ChecksumIEEE([]byte(timerKey)) % uint32(r.Count)))
	}
}

// fire stores the messages of shares in one call, and records the outcome in each. With wait, it
// waits longer for their partitions.
func (svc *Scheduler) fire(ctx context.Context, shares []*share, wait bool) {
	lockWait := writer.SharedWait
	if wait {
		lockWait = isolatedWait
	}
	shares = writer.FollowOutbox(ctx, svc.publisher, shares, lockWait)
	writer.Publish(ctx, svc.publisher, shares, wait, func(shares []*share) ([]*share, error) {
		return nil, svc.send(ctx, shares, lockWait)
	})
}

// firing is a due timer with its staged message.
type firing struct {
	share  *share
	staged *writer.Staged
	id     queentype.IDBase // assigned when the timer was scheduled
}

// send makes the SQL call. The caller holds the write barriers.
func (svc *Scheduler) send(ctx context.Context, shares []*share, lockWait time.Duration) error {
	var all []firing
	var timers []store.FiringTimer
	for _, s := range shares {
		for i, t := range s.timers {
			x := firing{s, svc.writer.Stage(s.Partition), queentype.IDBase{Hi: t.IDHi, Lo: t.IDLo}}
			x.staged.Add(s.Routes[i], &queentype.Pushed{})
			x.staged.SetIDBase(x.id)
			seg, err := x.staged.Encode(ctx)
			if err != nil {
				return err
			}
			timer := store.FiringTimer{Queue: t.Queue, Key: t.Key, Segment: seg, Next: s.next[i]}
			if t.Repeat != nil {
				id := segment.NewIDBase(time.Now())
				timer.NextIDHi, timer.NextIDLo = id.Hi, id.Lo
			}
			all, timers = append(all, x), append(timers, timer)
		}
	}
	res, claimed, err := svc.db.FireTimers(ctx, timers, lockWait)
	if err != nil {
		// If the call committed anyway, the next poll no longer finds these timers due.
		return dbcall.Wrap("fire timers", err)
	}
	for i, x := range all {
		if claimed[i] {
			svc.applyResult(ctx, x, &res[i])
		} else {
			x.share.taken = true
		}
	}
	return nil
}

// applyResult handles the result of a timer that this broker claimed.
func (svc *Scheduler) applyResult(ctx context.Context, x firing, r *store.SegmentResult) {
	s := x.share
	if r.Next >= 0 {
		s.Partition.Observe(r.Epoch, r.LogStart, r.Next, r.Txn)
	}
	switch r.Status {
	case store.SegmentStored, store.SegmentAlready:
		x.staged.Stored(r, x.id)
		svc.metrics.timersFired.Inc()
	case store.SegmentDuplicates:
		svc.writer.CountDuplicates(writer.LayerStore, 1)
		svc.metrics.timersDropped.Inc()
	default:
		svc.publisher.Refuse(ctx, &s.PartitionShare, x.staged, r.Status)
	}
}

// retryDelay returns the backoff after a timer's message is rejected.
func retryDelay(attempts int) time.Duration {
	return delay.Backoff{Min: retryMin, Max: retryMax}.Delay(attempts)
}

// postpone delays rejected timers and records why. SQL clients can schedule any number of them,
// so they share one call.
func (svc *Scheduler) postpone(ctx context.Context, rejected []store.TimerDelay) error {
	if len(rejected) == 0 {
		return nil
	}
	first := &rejected[0]
	svc.publisher.Warn(svc.log, "timer cannot be fired; will retry", "queue", first.Timer.Queue, "key", first.Timer.Key, "error", first.Why)
	return dbcall.Wrap("postpone timers", svc.db.DelayTimers(ctx, rejected))
}

// errorText returns the reason to store with a timer.
func errorText(err error) string {
	text := err.Error()
	return strings.ToValidUTF8(text[:min(len(text), errorBytesMax)], "")
}
