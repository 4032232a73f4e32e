package client

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"queenmq/queen/api"
	"queenmq/store/delay"
)

const (
	// acksPerRequestMax keeps a request below the broker's 64 MiB, even with the longest ids and reasons.
	acksPerRequestMax = 500
	// resultBytesPerRequest is the size of the results at which a request takes no further ack.
	resultBytesPerRequest = 4 << 20
	// acksPendingMax is the number of unsent acks at which the worker stops popping.
	acksPendingMax = 2 * acksPerRequestMax
)

// acks is a session's queue of acks. At most one request has acks in flight, so the broker sees those
// of a lane in order. Otherwise a cumulative ack could complete an earlier job that has failed.
type acks struct {
	pending  []*task
	inFlight bool // or pausing after a failure
	failures int  // consecutive
}

func (s *session) queueAck(t *task, o outcome) {
	t.ack.Status, t.ack.Error, t.ack.DelayMs = o.status, o.reason, o.delayMs()
	if o.status == statusCompleted && !t.ack.Receipt {
		t.job.result.addTo(&t.ack)
	}
	t.queued = true
	if !t.ack.Receipt {
		t.job = nil
	}
	t.lane.acking++
	t.lane.lease.finish(t)
	s.acks.pending = append(s.acks.pending, t)
}

// takeAcks returns the acks for a request, whose response must be passed to handleAckResults. It
// returns none while another request has acks.
func (s *session) takeAcks() (taken []*task) {
	a, resultBytes := &s.acks, 0
	for !a.inFlight && len(a.pending) > 0 && resultBytes < resultBytesPerRequest {
		// A failure ends an ordered lease, and another worker may lease the jobs behind it at once.
		// So their acks go in the same request.
		n := 0
		for n < min(len(a.pending), acksPerRequestMax) && a.pending[n].lane == a.pending[0].lane {
			size := len(a.pending[n].ack.Result)
			if size > 0 && resultBytes >= resultBytesPerRequest { // only a completed job has one, so no failure precedes it in an ordered lane
				break
			}
			n, resultBytes = n+1, resultBytes+size
		}
		if len(taken)+n > acksPerRequestMax {
			break
		}
		for range n {
			t := a.pending[0]
			a.pending[0], a.pending = nil, a.pending[1:]
			if t.lane.lease.abandoned {
				s.settle(t)
				s.resumeLane(t, false)
			} else {
				taken = append(taken, t)
			}
		}
	}
	a.inFlight = a.inFlight || len(taken) > 0
	return taken
}

func acksOf(tasks []*task) []api.Ack {
	acks := make([]api.Ack, len(tasks))
	for i, t := range tasks {
		acks[i] = t.ack
	}
	return acks
}

// sendAcks sends the acks that no pop has taken.
func (s *session) sendAcks() {
	tasks := s.takeAcks()
	if len(tasks) == 0 {
		return
	}
	var results []api.AckResult
	var err error
	acks := acksOf(tasks)
	s.spawn(func() {
		err = s.brokers.Try(s.requests, s.requestTimeout(), func(ctx context.Context, c *Client) (err error) {
			results, err = c.Ack(ctx, acks...)
			return err
		})
	}, func() { s.handleAckResults(tasks, results, err) })
}

// handleAckResults settles the acks whose outcome is known, and queues the others again. An ack is
// retried for as long as its lease lasts.
func (s *session) handleAckResults(tasks []*task, results []api.AckResult, requestErr error) {
	results, requestErr = itemResults(results, requestErr, len(tasks))
	if refusesResult(requestErr) && hasResults(tasks) {
		for _, t := range tasks {
			t.dropResult(requestErr)
			t.resent = t.resent || HasCode(requestErr, "storage_full") // the acks of other leases may have been applied
		}
		s.acks.pending, s.acks.inFlight = slices.Insert(s.acks.pending, 0, tasks...), false
		return
	}
	var again []*task
	var cause error
	for i, t := range tasks {
		err := requestErr
		if results != nil && results[i].Canceled {
			s.noteCanceled(t)
		} else if results != nil && !results[i].Success {
			err = ItemError(results[i].Code, results[i].Error)
		} else if results != nil && results[i].NoReceipt {
			s.noteUncommitted(t)
		}
		resend := false
		if err != nil {
			resend = s.handleAckError(t, err)
		}
		if resend {
			again, cause = append(again, t), cmp.Or(cause, err)
		} else {
			s.settle(t)
			// The response to a resent ack may not show that the first has failed the job.
			s.resumeLane(t, err == nil && !results[i].NoReceipt && !t.resent)
		}
	}
	a := &s.acks
	if len(again) == 0 {
		a.inFlight, a.failures = false, 0
		return
	}
	a.pending = slices.Insert(a.pending, 0, again...)
	a.failures++
	pause := s.brokers.Pause(a.failures, cause)
	if hasStatus(cause, http.StatusTooManyRequests) {
		pause = backoffMin // the quota refused the pop that carried them, and does not apply to acks
	}
	s.spawn(func() { delay.Sleep(s.requests, min(pause, s.cfg.Lease/4)) }, func() { a.inFlight = false })
}

// refusesResult reports whether an ack might succeed without its result: behind a proxy's size limit, or at the storage limit.
func refusesResult(err error) bool {
	return HasCode(err, "storage_full") || hasStatus(err, http.StatusRequestEntityTooLarge)
}

func hasResults(tasks []*task) bool {
	return slices.ContainsFunc(tasks, func(t *task) bool { return t.ack.Result != nil })
}

// withoutResult returns an ack that completes its job, and says why that has no result.
func withoutResult(ack api.Ack, refusal error) api.Ack {
	ack.Result, ack.Error = nil, "the result was refused: "+refusal.Error()
	return ack
}

func (t *task) dropResult(refusal error) {
	if t.ack.Result != nil {
		t.ack = withoutResult(t.ack, refusal)
	}
}

// noteUncommitted reports a job that the broker has failed, because no transaction had completed it.
func (s *session) noteUncommitted(t *task) {
	s.logFailure(t, outcome{status: statusFailed, reason: "complete was called, but its transaction did not commit"})
	if job := t.job; s.cfg.OnUncommitted != nil {
		s.spawn(func() { s.cfg.OnUncommitted(job) }, func() {})
	}
}

// handleAckError handles the error of an ack, and reports whether to send it again.
func (s *session) handleAckError(t *task, err error) (again bool) {
	l := t.lane.lease
	if HasCode(err, "lease_lost") || HasCode(err, "unresolvable") {
		// A repeated ack is also rejected if the first one took effect, and an ordered lease may
		// have ended with the ack of the job before a returned one.
		if !t.resent && !returnsJob(t.ack.Status) {
			s.loseLease(l, "the broker rejected an ack")
		}
		return false
	}
	if refusesResult(err) && t.ack.Result != nil {
		t.dropResult(err)
		return true
	}
	s.requestFailed("ack", err)
	t.resent = t.resent || mayHaveApplied(err)
	switch {
	case !s.brokers.Retriable(err), l.lost:
		s.abandonLease(l, "an ack failed")
	case s.handlers.Err() != nil && s.acks.failures >= len(s.brokers.clients):
		s.abandonLease(l, "no broker took its acks before the shutdown timeout")
	}
	return !l.abandoned
}
