package sink

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/store/delay"
)

// A lasting cause is logged again after repeatAfter, and a changing one after changeAfter.
const (
	repeatAfter = time.Minute
	changeAfter = 2 * time.Second
)

// The brokers get the waits within reportCheck of a change, and again every reportEvery, because they forget them.
const (
	reportCheck = 500 * time.Millisecond
	reportEvery = 10 * time.Second
)

// A wait ends if it has not recurred for this long. Another sink may have written the record, or a user may have skipped it.
const (
	partitionWaitLasts = 5 * blockedFor
	stepWaitLasts      = 2 * time.Minute
)

// subjectsMax limits the partitions whose waits are reported, because a missing column may hold up thousands.
const subjectsMax = 10

// subject is what waits: a step of all lanes, or the partition with this id.
type subject int64

const (
	stepConnect subject = -1 - iota
	stepPop
	stepWrite
	topicMissing
	groupLag // only an idle sink waits for that, and it is no fault
)

// report logs why the sink waits, and when it goes on. It is safe for concurrent use.
type report struct {
	log  *slog.Logger
	once sync.Once // for the broker's warning

	mu      sync.Mutex // guards the rest
	waits   map[subject]*wait
	changed bool // since the last call of current
}

type wait struct {
	api.SinkWait
	logged                  string // the reason that the log has
	since, seenAt, loggedAt time.Time
}

// waiting notes that a step has failed.
func (r *report) waiting(s subject, cause error, attrs ...any) {
	r.note(s, api.SinkWait{Reason: storable(cause)}, attrs)
}

// blocked notes that a partition waits at a record.
func (r *report) blocked(at *record, reason string) {
	w := api.SinkWait{Reason: reason, Partition: new(at.Partition), Offset: new(at.Offset)}
	r.note(subject(at.PartitionID), w, []any{"partition", at.Partition, "offset", at.Offset})
}

func (r *report) note(s subject, why api.SinkWait, attrs []any) {
	r.mu.Lock()
	now, w := time.Now(), r.waits[s]
	if w == nil {
		w = &wait{since: now}
		if s >= 0 && len(r.waits) >= subjectsMax {
			r.mu.Unlock()
			return
		}
	}
	r.changed = r.changed || w.Reason != why.Reason
	r.waits[s], w.SinkWait, w.seenAt = w, why, now
	quiet := now.Sub(w.loggedAt)
	due := quiet >= repeatAfter || quiet >= changeAfter && w.logged != why.Reason
	if due {
		w.logged, w.loggedAt = why.Reason, now
	}
	r.mu.Unlock()
	if due {
		r.log.Warn("sink is waiting, and retries by itself", append(attrs, "cause", why.Reason)...)
	}
}

func (r *report) resumed(s subject, attrs ...any) {
	r.mu.Lock()
	w := r.waits[s]
	delete(r.waits, s)
	r.changed = r.changed || w != nil
	r.mu.Unlock()
	if w != nil {
		r.log.Info("sink continues", append(attrs, "waited", time.Since(w.since).Round(time.Millisecond))...)
	}
}

// current returns the waits for the brokers, and reports whether they have changed since the last call.
func (r *report) current(now time.Time) (waits []api.SinkWait, changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	changed, r.changed = r.changed, false
	for _, s := range slices.Sorted(maps.Keys(r.waits)) {
		switch w := r.waits[s]; {
		case now.Sub(w.seenAt) > stepWaitLasts, s >= 0 && now.Sub(w.seenAt) > partitionWaitLasts:
			delete(r.waits, s)
			changed = true
		case s != groupLag:
			w.WaitedMs = now.Sub(w.since).Milliseconds()
			waits = append(waits, w.SinkWait)
		}
	}
	return waits, changed
}

// sendReports tells the brokers why the sink waits, until ctx ends. Then it tells them that it no longer does.
func (s *sink) sendReports(ctx context.Context) {
	instance := uuid.NewString()
	send := func(ctx context.Context, timeout time.Duration, waits []api.SinkWait) error {
		return s.Brokers.Try(ctx, timeout, func(ctx context.Context, c *client.Client) error {
			return c.ReportSink(ctx, api.SinkReport{Topic: s.Topic, Group: s.db.group(), Instance: instance, Waits: waits})
		})
	}
	var sentAt time.Time
	shown := false // the brokers may have waits of this sink
	for delay.Sleep(ctx, reportCheck) == nil {
		waits, changed := s.report.current(time.Now())
		if (shown || len(waits) > 0) && (changed || time.Since(sentAt) >= reportEvery) {
			err := send(ctx, requestTimeoutMin, waits) // the log has the waits, and the lanes log an outage
			shown, sentAt = err != nil || len(waits) > 0, time.Now()
		}
	}
	if shown {
		_ = send(context.WithoutCancel(ctx), time.Second, nil) // otherwise the report expires
	}
}
