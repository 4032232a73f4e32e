package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"queenmq/queen/api"
	"queenmq/store/delay"
)

// commitResult is what became of the transaction that completes a job and stores its results.
type commitResult int

const (
	commitDone     commitResult = iota
	commitRejected              // the job is no longer leased
	commitCanceled              // the job was canceled, and the lease keeps its other jobs
	commitUnknown               // an attempt may have committed, or may still commit
	commitRefused               // the transaction cannot succeed
	commitUnsent                // nothing is committed, and the lease or the worker has ended
)

// commit runs the transaction of a lane's job. The earlier acks of the lane are settled, so it
// cannot complete a failed job through a cumulative ack.
func (s *session) commit(ln *lane) {
	t, l := ln.committing, ln.lease
	ln.committing = nil
	if l.abandoned {
		s.jobEnded(t, interrupted)
		return
	}
	var result commitResult
	var err error
	ack, items := t.ack, t.job.results
	ack.Status = statusCompleted
	t.job.result.addTo(&ack)
	l.finish(t)
	s.spawn(func() { result, err = s.transact(l, ack, items) }, func() {
		if isDenied(err) {
			s.stop(err)
		}
		switch {
		case result == commitDone:
			s.settle(t)
			s.runNext(ln)
		case result == commitRefused && !isDenied(err):
			s.jobEnded(t, outcomeOf(s.requests, err))
		default:
			if result == commitCanceled {
				s.noteCanceled(t)
			}
			if result == commitRejected {
				s.loseLease(l, "the broker rejected a transaction")
			}
			// If the transaction has committed, this ack changes nothing. Otherwise it ends the
			// job's lease, so that the transaction cannot commit later and the job runs again.
			s.jobEnded(t, interruption(l.ctx))
		}
	})
}

// transact sends a transaction until its outcome is known or the lease has ended. That is safe, because
// the broker rolls it back once its ack has committed. It is called outside the event loop.
func (s *session) transact(l *lease, ack api.Ack, items [][]byte) (commitResult, error) {
	unknown := false
	for failures := 0; ; {
		var got transacted
		err := s.brokers.Try(s.requests, s.requestTimeout(), func(ctx context.Context, c *Client) (err error) {
			got, err = c.ackAndPush(ctx, ack, items)
			if refusesResult(err) && ack.Result != nil {
				// If this is refused too, the pushes are the cause, and the next attempt has the result again.
				got, err = c.ackAndPush(ctx, withoutResult(ack, err), items)
			}
			return err
		})
		if err == nil {
			if remaining := got.withoutDuplicates(items); len(remaining) < len(items) {
				items = remaining
				continue
			}
			switch {
			case got.Success:
				return commitDone, nil
			case got.Canceled:
				return commitCanceled, nil
			case got.Reason != "ack_rejected":
				return commitRefused, errors.New("push the job's results: " + got.Error)
			case unknown:
				return commitUnknown, nil
			}
			return commitRejected, nil
		}
		unknown = unknown || mayHaveApplied(err)
		if !s.brokers.Retriable(err) {
			return commitRefused, fmt.Errorf("push the job's results: %w", err)
		}
		failures++
		if bits.OnesCount(uint(failures)) == 1 { // ever more rarely
			s.log.warn("cannot push the job's results; retrying", "error", err)
		}
		retry := delay.Sleep(l.ctx, min(s.brokers.Pause(failures, err), s.cfg.Lease/4)) == nil
		if !retry {
			if unknown {
				return commitUnknown, nil
			}
			return commitUnsent, nil
		}
	}
}

// transacted is the part of the response of POST /transaction that a worker needs.
type transacted struct {
	Success    bool             `json:"success"`
	Reason     string           `json:"reason"`
	Error      string           `json:"error"`
	Canceled   bool             `json:"canceled"`
	Duplicates []api.PushResult `json:"duplicates"`
}

// withoutDuplicates returns the items that did not roll the transaction back as duplicates.
func (t *transacted) withoutDuplicates(items [][]byte) [][]byte {
	remaining := slices.Clone(items)
	for _, d := range t.Duplicates {
		if d.Index >= 0 && d.Index < len(remaining) {
			remaining[d.Index] = nil
		}
	}
	return slices.DeleteFunc(remaining, func(item []byte) bool { return item == nil })
}

// ackAndPush sends one transaction. The items come first, so that the indexes in the response are theirs.
func (c *Client) ackAndPush(ctx context.Context, ack api.Ack, items [][]byte) (transacted, error) {
	operations, err := marshal(struct {
		Type string `json:"type"`
		api.Ack
	}{"ack", ack})
	if err != nil {
		return transacted{}, err
	}
	if len(items) > 0 {
		operations = slices.Concat([]byte(`{"type":"push","items":[`), bytes.Join(items, []byte(",")), []byte("]},"), operations)
	}
	got, err := decode[transacted](c.Do(ctx, "POST", Path(nil, "transaction"), slices.Concat([]byte(`{"operations":[`), operations, []byte("]}"))))
	if err == nil && !got.Success && got.Reason == "" {
		err = ErrBadResponse
	}
	return got, err
}
