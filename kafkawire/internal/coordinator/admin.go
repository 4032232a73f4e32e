package coordinator

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/sharegroup"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// ViewConsumer calls view with the named KIP-848 group and reports whether the group exists.
// view runs under the group's lock and must not modify or keep the group.
func (c *Coordinator) ViewConsumer(name string, fence store.Fence, view func(*consumergroup.Group)) bool {
	e := c.lockConsumer(name, fence)
	if e == nil {
		return false
	}
	defer e.mu.Unlock()
	view(e.consumer)
	return true
}

// DeleteEmpty removes a retained empty group and reports whether there was one.
func (c *Coordinator) DeleteEmpty(name string, fence store.Fence) bool {
	e := c.lock(name, fence, false)
	if e == nil {
		return false
	}
	defer e.mu.Unlock()
	if !e.vacated() {
		return false
	}
	if e.consumer != nil {
		e.consumer.Expire()
	} else {
		e.classic.Expire()
	}
	c.update(e)
	return true
}

// RetainsEmpty reports whether the named group is still in memory after its last member
// left.
func (c *Coordinator) RetainsEmpty(name string, fence store.Fence) bool {
	e := c.lock(name, fence, false)
	if e == nil {
		return false
	}
	defer e.mu.Unlock()
	return e.vacated()
}

// Lookup is the result of ViewClassic and ViewShare.
type Lookup int

// The values of Lookup.
const (
	NotFound Lookup = iota
	Found
	WrongProtocol
)

// ViewClassic calls view with the named classic group, if the group has members or is
// retained after they left. view runs under the group's lock and must not modify or keep the
// group.
func (c *Coordinator) ViewClassic(name string, fence store.Fence, view func(*classicgroup.Group)) Lookup {
	e := c.lock(name, fence, false)
	if e == nil {
		return NotFound
	}
	defer e.mu.Unlock()
	if e.consumer != nil {
		return WrongProtocol
	}
	if e.classic.Len() == 0 && !e.vacated() {
		return NotFound
	}
	view(e.classic)
	return Found
}

// Group types, as ListGroups reports them.
const (
	TypeClassic  = "classic"
	TypeConsumer = "consumer"
)

// Listing is the summary of a group in ListGroups.
type Listing struct{ State, ProtocolType, Type string }

// ErrSlotsMoved means that a list may be incomplete, because a slot has changed its owner or its epoch.
var ErrSlotsMoved = errors.New("coordinator slots have moved")

// List returns the groups of this broker's slots that have members or are retained after they left.
func (c *Coordinator) List(ctx context.Context) (map[string]Listing, error) {
	owned := c.cfg.Store.OwnedSlots()
	if err := c.LoadAll(ctx); err != nil {
		return nil, err
	}
	listed := c.listLoaded()
	if len(slices.DeleteFunc(owned, c.isLoaded)) > 0 {
		return nil, ErrSlotsMoved
	}
	return listed, nil
}

func (c *Coordinator) listLoaded() map[string]Listing {
	all := c.all()
	out := make(map[string]Listing, len(all))
	for _, e := range all {
		e.mu.Lock()
		switch {
		case e.removed:
		case e.share != nil:
			out[e.name] = Listing{sharegroup.StateStable, TypeShare, TypeShare}
		case e.consumer != nil:
			out[e.name] = Listing{e.consumer.State(), classicgroup.ConsumerProtocolType, TypeConsumer}
		case e.classic.Len() > 0 || e.vacated():
			out[e.name] = Listing{e.classic.State().String(), e.classic.ProtocolType(), TypeClassic}
		}
		e.mu.Unlock()
	}
	return out
}

// Query sends a request to any other broker, whatever its advertised address. group is the
// group that the request is about, or empty for ListGroups.
func (f *Forwarder) Query(ctx context.Context, to queentype.Broker, group string, req kmsg.Request) (kmsg.Response, error) {
	return f.send(ctx, Request{ClientID: PeerSoftwareName}, req, to, group)
}
