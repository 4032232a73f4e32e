package coordinator

import (
	"cmp"
	"context"
	"time"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/groupmigration"
	"queenmq/store"
)

// submission passes a JoinGroup or SyncGroup request to a locked group of either protocol. It
// returns the responses that are ready.
type submission func(e *entry, now time.Time, t classicgroup.Ticket) []classicgroup.Response

// submitAndWait runs f on the named group with a new ticket and waits for the response, and
// for the write of a successful one. If ctx ends first, the member stays in the group, as in
// Kafka. create allows it to create the group.
func (c *Coordinator) submitAndWait(ctx context.Context, user, name string, fence store.Fence, create bool, f submission) (classicgroup.Response, error) {
	e := c.lockFor(user, name, fence, create)
	if e == nil {
		code := errcode.UnknownMemberID
		if create {
			code = errcode.CoordinatorNotAvailable
		}
		return classicgroup.Response{Code: c.UnlessMoved(fence, code), Assignment: []byte{}}, nil
	}
	select {
	case a := <-c.submit(e, f):
		if a.Code != errcode.None {
			return a, nil
		}
		defer c.keepSession(ctx, name, fence, a.MemberID, true)()
		if code := c.AwaitStored(ctx, name, fence); code != errcode.None {
			return classicgroup.Response{Code: code, Assignment: []byte{}}, nil
		}
		return a, nil
	case <-ctx.Done():
		return classicgroup.Response{}, context.Cause(ctx)
	}
}

// submit runs f on e, unlocks e, and returns the channel for the response.
func (c *Coordinator) submit(e *entry, f submission) <-chan classicgroup.Response {
	defer e.mu.Unlock() // deferred, so that a panic in f does not leave the group locked
	response := make(chan classicgroup.Response, 1)
	e.lastTicket++
	e.waiting[e.lastTicket] = response
	e.deliver(f(e, time.Now(), e.lastTicket))
	c.update(e)
	return response
}

// Join handles JoinGroup. It waits for the end of the join phase.
func (c *Coordinator) Join(ctx context.Context, name string, fence store.Fence, r classicgroup.JoinRequest) (classicgroup.Response, error) {
	admitted := c.admit(name, r.User, r.Size())
	if !admitted {
		return classicgroup.Response{Code: errcode.CoordinatorNotAvailable, MemberID: r.MemberID}, nil
	}
	image := c.imageForJoin(ctx, name, fence)
	a, err := c.submitAndWait(ctx, r.User, name, fence, r.MemberID == "", func(e *entry, now time.Time, t classicgroup.Ticket) []classicgroup.Response {
		if e.share != nil {
			return respondNow(t, classicgroup.Response{Code: errcode.InconsistentProtocol})
		}
		if e.consumer != nil && e.consumer.Len() > 0 {
			return respondNow(t, groupmigration.Join(now, e.consumer, r, cmp.Or(image, e.consumer.Image())))
		}
		if e.consumer != nil {
			e.classic, e.consumer = classicgroup.New(c.cfg.Classic), nil
		}
		return e.classic.Join(now, t, r)
	})
	if a.Code != 0 && a.MemberID == "" {
		a.MemberID = r.MemberID
	}
	return a, err
}

// Sync handles SyncGroup. It waits for the leader's assignments.
func (c *Coordinator) Sync(ctx context.Context, name string, fence store.Fence, r classicgroup.SyncRequest) (classicgroup.Response, error) {
	if len(r.Assignments) > 0 {
		admitted := c.admit(name, "", r.Size())
		if !admitted {
			return classicgroup.Response{Code: errcode.CoordinatorNotAvailable, Assignment: []byte{}}, nil
		}
	}
	return c.submitAndWait(ctx, "", name, fence, false, func(e *entry, now time.Time, t classicgroup.Ticket) []classicgroup.Response {
		if e.consumer != nil {
			return respondNow(t, groupmigration.Sync(now, e.consumer, r))
		}
		return e.classic.Sync(now, t, r)
	})
}

// Heartbeat handles a classic Heartbeat. Unless it sets a deadline for a rejoin, it only
// extends one, so the timer needs no update.
func (c *Coordinator) Heartbeat(name string, fence store.Fence, memberID, instanceID string, generation int32) int16 {
	e := c.lock(name, fence, false)
	if e == nil {
		return c.UnlessMoved(fence, errcode.UnknownMemberID)
	}
	defer e.mu.Unlock()
	if e.consumer != nil {
		code := e.consumer.ClassicHeartbeat(time.Now(), memberID, instanceID, generation)
		if code == errcode.RebalanceInProgress {
			c.refresh(e)
		}
		return code
	}
	return e.classic.Heartbeat(time.Now(), memberID, instanceID, generation)
}

// Leave handles LeaveGroup for a group of either protocol. It returns one error code per
// member.
func (c *Coordinator) Leave(name string, fence store.Fence, leaving []classicgroup.MemberRef) []int16 {
	e := c.lock(name, fence, false)
	if e == nil {
		codes := make([]int16, len(leaving))
		for i := range codes {
			codes[i] = errcode.UnknownMemberID
		}
		return codes
	}
	defer e.mu.Unlock()
	if e.consumer != nil {
		codes := make([]int16, len(leaving))
		for i, w := range leaving {
			codes[i] = e.consumer.Evict(time.Now(), w.MemberID, w.InstanceID)
		}
		c.update(e)
		return codes
	}
	codes, responses := e.classic.Leave(time.Now(), leaving)
	e.deliver(responses)
	c.update(e)
	return codes
}
