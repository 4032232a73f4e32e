package mirror

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"queenmq/queen/client"
	"queenmq/store/delay"
)

const (
	backoffMin = 100 * time.Millisecond
	backoffMax = 5 * time.Second
	// An outage is announced once it has lasted outageMin, which a change of leader does not, and
	// then every outageReminder.
	outageMin      = time.Second
	outageReminder = 30 * time.Second
)

// The activities whose outages are announced.
const (
	queenOutage    = "writing to Queen"
	metadataOutage = "reading the source's topics"
	surveyOutage   = "reading the source's offsets"
	fetchOutage    = "reading the source's records"
	tailOutage     = "comparing the copy with the source"
	groupOutage    = "copying the groups"
)

// notices prints messages without repeating them. It is safe for concurrent use.
type notices struct {
	print func(string)

	mu        sync.Mutex
	said      []string           // guarded by mu
	seen      map[string]bool    // guarded by mu
	outages   map[string]*outage // guarded by mu; by activity
	stalledAt time.Time          // guarded by mu; when a stall that lasts was announced
}

type outage struct{ since, failedAt, announcedAt time.Time }

// once prints a warning, unless it was printed before.
func (n *notices) once(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.seen == nil {
		n.seen = make(map[string]bool)
	}
	if !n.seen[text] {
		n.seen[text], n.said = true, append(n.said, text)
		n.print(text)
	}
}

// warnings returns what once has printed.
func (n *notices) warnings() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return append([]string{}, n.said...)
}

// outcome records an attempt at an activity, and returns how long to wait before the next.
func (n *notices) outcome(now time.Time, activity string, err error) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	o := n.outages[activity]
	switch {
	case err == nil && o == nil:
		return 0
	case err == nil:
		if !o.announcedAt.IsZero() {
			if now.Sub(o.failedAt) < 2*backoffMax && (activity == fetchOutage || activity == tailOutage) { // another broker may still fail
				return 0
			}
			n.print(activity + " works again")
		}
		delete(n.outages, activity)
		return 0
	case o == nil:
		o = &outage{since: now}
		if n.outages == nil {
			n.outages = make(map[string]*outage)
		}
		n.outages[activity] = o
	}
	o.failedAt = now
	if now.Sub(o.since) >= outageMin && now.Sub(o.announcedAt) >= outageReminder {
		o.announcedAt = now
		n.print(fmt.Sprintf("%s has failed for %s, and is retried: %v", activity, now.Sub(o.since).Round(time.Second), err))
	}
	return min(max(backoffMin, now.Sub(o.since)/2), backoffMax)
}

// stall announces that the source's offsets are unknown, or with an empty text that they are known again.
// It does not wait for a request to fail, which takes minutes if the source hangs.
func (n *notices) stall(now time.Time, text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case text == "" && !n.stalledAt.IsZero():
		n.print("the source's offsets are known again")
		n.stalledAt = time.Time{}
	case text != "" && now.Sub(n.stalledAt) >= outageReminder:
		n.print(text)
		n.stalledAt = now
	}
}

// retriable reports whether a request to Queen may succeed later. Queen has responded before, so a
// response that no broker sent comes from a proxy without a backend.
func retriable(err error) bool {
	if e, ok := errors.AsType[*client.Error](err); ok {
		transient := e.Status >= http.StatusInternalServerError || e.Status == http.StatusTooManyRequests || e.Status == http.StatusRequestTimeout
		return transient || e.Code == "body_unreadable" || e.Code == "" && e.Status != http.StatusRequestEntityTooLarge && !fatal(err)
	}
	_, lost := errors.AsType[*url.Error](err)
	return lost || errors.Is(err, client.ErrBadResponse)
}

// notServed reports whether the broker, or the engine behind its API, does not serve the request.
func notServed(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Status == http.StatusNotFound && (e.Code == "no_such_route" || e.Code == "not_served")
}

// fatal reports whether Queen has refused the login or its permissions, which concerns all topics.
func fatal(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && (e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden)
}

// retry repeats a request to Queen through outages. Check and Verify, which a person waits for, do not.
func (m *Mirror) retry(ctx context.Context, request func() error) error {
	for failed := false; ; failed = true {
		failovers := m.failovers.Load()
		err := request()
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case !retriable(err) || m.readOnly:
			if failed { // the success of another kind of request does not end an outage
				m.notices.outcome(time.Now(), queenOutage, nil)
				m.update(m.recheckAll)
			}
			return err
		}
		m.failovers.CompareAndSwap(failovers, failovers+1)
		pause := m.notices.outcome(time.Now(), queenOutage, err)
		if e, ok := errors.AsType[*client.Error](err); ok {
			pause = max(pause, e.RetryAfter)
		}
		delay.Sleep(ctx, pause)
	}
}

// tolerate returns err only if it must end the run. Otherwise it announces the outage and backs off.
func (m *Mirror) tolerate(ctx context.Context, activity string, err error) error {
	if fatal(err) || ctx.Err() != nil {
		return err
	}
	delay.Sleep(ctx, m.notices.outcome(time.Now(), activity, err))
	return nil
}

// every calls step until it fails or ctx ends. It pauses longer after a slow step, up to a limit,
// so that a large cluster is not polled without a break.
func every(ctx context.Context, interval time.Duration, step func() error) error {
	for ctx.Err() == nil {
		start := time.Now()
		if err := step(); err != nil {
			return err
		}
		delay.Sleep(ctx, min(max(interval, 4*time.Since(start)), interval+2*time.Second))
	}
	return context.Cause(ctx)
}
