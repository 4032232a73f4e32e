package kafkawire

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/peerwatch"
	"queenmq/kafkawire/internal/placement"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// Coordinator key types.
const (
	coordinatorOfGroup       = 0
	coordinatorOfTransaction = 1
)

// findCoordinator handles FindCoordinator (10) v0–6, with multiple keys from v4. A group's
// coordinator is the broker that owns its slot. While the owner is unknown, clients get the
// retriable COORDINATOR_NOT_AVAILABLE.
func (c *conn) findCoordinator(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.FindCoordinatorRequest)
	resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
	keys := req.CoordinatorKeys
	if req.Version < 4 {
		keys = []string{req.CoordinatorKey}
	}
	tryCreateOffsetsTopic := sync.OnceFunc(c.srv.tryCreateOffsetsTopic)
	began := time.Now()
	for _, key := range keys {
		a := kmsg.NewFindCoordinatorResponseCoordinator()
		a.Key, a.NodeID, a.Port = key, -1, -1
		switch req.CoordinatorType {
		case coordinatorOfGroup:
			if err := r.require(access.Describe, access.Group(key)); err != nil {
				a.ErrorCode, a.ErrorMessage = coordinatorCode(err), message(err)
				break
			}
			tryCreateOffsetsTopic()
			c.setCoordinator(c.srv.awaitHandover(ctx, key, began), &a)
		case coordinatorOfTransaction:
			if err := r.require(access.Describe, access.TransactionalID(key)); err != nil {
				a.ErrorCode, a.ErrorMessage = coordinatorCode(err), message(err)
				break
			}
			c.setCoordinator(c.txnCoordinator(), &a)
		default:
			a.ErrorCode = errcode.InvalidRequest
		}
		resp.Coordinators = append(resp.Coordinators, a)
	}
	if req.Version < 4 {
		a := resp.Coordinators[0]
		resp.NodeID, resp.Host, resp.Port = a.NodeID, a.Host, a.Port
		resp.ErrorCode, resp.ErrorMessage = a.ErrorCode, a.ErrorMessage
	}
	return resp, nil
}

// txnCoordinatorKey selects the slot whose owner coordinates all transactional ids.
const txnCoordinatorKey = ""

// txnCoordinator returns the broker that FindCoordinator names for every transactional id, and that lists them. Any
// broker could serve them, but at one their ends share commits instead of taking turns at the partition locks.
func (c *conn) txnCoordinator() queentype.Coordination {
	at := c.srv.engine.Coordinator(txnCoordinatorKey)
	if c.srv.peers.Down(at.Broker) {
		at.Broker, at.Mine = c.self(), true
	}
	return at
}

// How long FindCoordinator waits for slots that are changing hands, and how often it checks.
const (
	handoverWaitMax      = 2 * time.Second
	handoverPollInterval = 10 * time.Millisecond
)

// awaitHandover returns a group's coordinator. It waits for the group to have one, and for the
// successor of one that has died. A classic franz-go consumer gives up its partitions if it asks a
// stopped broker and then gets any error from the next, so each further lookup is a risk.
func (s *Server) awaitHandover(ctx context.Context, group string, began time.Time) queentype.Coordination {
	limit := handoverWaitMax
	for {
		at := s.engine.Coordinator(group)
		down := s.peers.Down(at.Broker)
		if down {
			limit = peerwatch.DownMax
		}
		if at.Known && !down || at.InDoubt || time.Since(began) >= limit {
			return at
		}
		delay.Sleep(ctx, handoverPollInterval)
		if ctx.Err() != nil {
			return at
		}
	}
}

// setCoordinator fills in the coordinator's address, or an error if it has none.
func (c *conn) setCoordinator(at queentype.Coordination, a *kmsg.FindCoordinatorResponseCoordinator) {
	switch {
	case at.InDoubt:
		// Name the last known coordinator. A KafkaJS consumer stops for good if every broker returns an error.
		if at.Broker.ID < 0 || !at.Broker.HasAddress() { // Java fails on the id -1
			at.Broker = c.self()
		}
	case !at.Known, !at.Mine && !at.Broker.HasAddress():
		// An engine without an address takes over the slots while the last broker shuts down.
		a.ErrorCode = errcode.CoordinatorNotAvailable
		return
	}
	b := c.contactFor(at.Broker)
	listed := slices.DeleteFunc(c.cluster().Brokers, func(other queentype.Broker) bool { return !placement.SameAddress(b, other) })
	if len(listed) == 1 {
		b = listed[0]
	}
	a.NodeID, a.Host, a.Port = b.ID, b.Host, b.Port
}
