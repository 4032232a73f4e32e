package kafkawire

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/sharegroup"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// listAttemptsMax limits how often ListGroups starts again because slots have moved.
const listAttemptsMax = 3

// listGroups handles ListGroups (16) v0–5. It lists this broker's groups that are in memory
// or have stored state, and those of the brokers that the client may not ask; see slot_owners.go.
// If a group could be missing, it returns a retriable error, because the group would look deleted.
func (c *conn) listGroups(ctx context.Context, r *request) (kmsg.Response, error) {
	resp := r.body.ResponseKind().(*kmsg.ListGroupsResponse)
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	for attempt := range listAttemptsMax {
		groups, code, err := c.collectGroups(ctx, r, attempt > 0)
		switch {
		case errors.Is(err, coordinator.ErrSlotsMoved):
			continue
		case err != nil:
			resp.ErrorCode = coordinatorCode(c.logUnexpected(r, err))
		default:
			slices.SortStableFunc(groups, func(a, b kmsg.ListGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
			resp.ErrorCode, resp.Groups = code, groups
		}
		return resp, nil
	}
	resp.ErrorCode = errcode.CoordinatorNotAvailable
	return resp, nil
}

// collectGroups returns the groups or an error code. It fails with coordinator.ErrSlotsMoved unless the slots had the
// same owners throughout. A peer gets only this broker's groups, and makes the checks of the other brokers itself.
func (c *conn) collectGroups(ctx context.Context, r *request, retry bool) (_ []kmsg.ListGroupsResponseGroup, code int16, _ error) {
	s := c.srv
	if retry || len(s.engine.Cluster().Brokers) > 1 { // another broker may have just given this one a slot
		if err := s.reloadOwners(ctx); err != nil {
			return nil, 0, err
		}
	}
	before := s.slotOwners()
	switch {
	case s.engine.Coordinator("").InDoubt, !c.peer && before.anyDown():
		return nil, errcode.CoordinatorNotAvailable, nil
	case !c.peer && !before.allOwned():
		return nil, 0, coordinator.ErrSlotsMoved
	}
	groups, err := c.ownGroups(ctx, r)
	if err != nil {
		return nil, 0, err
	}
	var peers []queentype.Broker
	if !c.peer {
		peers = c.forwarder.ListPeers(!before.settled())
	}
	for _, b := range peers {
		more, code := c.forwarder.List(ctx, b, r.clientID, r.body.(*kmsg.ListGroupsRequest))
		if code != errcode.None {
			return nil, code, nil
		}
		groups = append(groups, more...)
	}
	if len(peers) > 0 {
		if err := s.reloadOwners(ctx); err != nil {
			return nil, 0, err
		}
	}
	if s.slotOwners().changes != before.changes {
		return nil, 0, coordinator.ErrSlotsMoved
	}
	return groups, errcode.None, nil
}

// reloadOwners reads the owners of the slots from PostgreSQL. If that fails, they may have moved.
func (s *Server) reloadOwners(ctx context.Context) error {
	err := s.engine.Ready(ctx)
	cl := s.engine.Cluster()
	// Such a broker is never ready, although its heartbeats succeed.
	lacksObjectStore := slices.ContainsFunc(cl.Brokers, func(b queentype.Broker) bool { return b.ID == cl.Self && b.Cause == "wrong_object_store" })
	if err != nil && !lacksObjectStore {
		return coordinator.ErrSlotsMoved
	}
	return nil
}

// ownGroups lists the groups that this broker coordinates. A group known only by its offsets is listed
// as classic, without a protocol type. The filters of v4 and v5 ignore case.
func (c *conn) ownGroups(ctx context.Context, r *request) (groups []kmsg.ListGroupsResponseGroup, _ error) {
	req := r.body.(*kmsg.ListGroupsRequest)
	names, err := c.srv.engine.Groups(ctx)
	var shareNames []string
	if err == nil {
		shareNames, err = c.srv.engine.ShareGroups(ctx)
	}
	var listed map[string]coordinator.Listing
	if err == nil {
		listed, err = c.srv.groups.List(ctx)
	}
	if err != nil {
		return nil, err
	}
	for _, name := range shareNames {
		if _, ok := listed[name]; !ok {
			listed[name] = coordinator.Listing{State: sharegroup.StateEmpty, ProtocolType: coordinator.TypeShare, Type: coordinator.TypeShare}
		}
	}
	for _, name := range names {
		if _, ok := listed[name]; !ok {
			listed[name] = coordinator.Listing{State: classicgroup.Empty.String(), Type: coordinator.TypeClassic}
		}
	}
	has := func(filter []string, v string) bool {
		return len(filter) == 0 || slices.ContainsFunc(filter, func(f string) bool { return strings.EqualFold(f, v) })
	}
	all := r.checker.Allowed(access.Describe, access.Cluster())
	for name, g := range listed {
		if !all && !r.checker.Allowed(access.Describe, access.Group(name)) {
			continue
		}
		at := c.srv.engine.Coordinator(name)
		if !at.Known {
			return nil, coordinator.ErrSlotsMoved
		}
		if !at.Mine || !has(req.StatesFilter, g.State) || !has(req.TypesFilter, g.Type) {
			continue
		}
		rg := kmsg.NewListGroupsResponseGroup()
		rg.Group, rg.ProtocolType, rg.GroupState, rg.GroupType = name, g.ProtocolType, g.State, g.Type
		groups = append(groups, rg)
	}
	return groups, nil
}
