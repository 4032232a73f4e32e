package kafkawire

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/sharegroup"
	"queenmq/queen/access"
)

// listGroups handles ListGroups (16) v0–5. It lists this broker's groups that are in memory
// or have stored state. A group known only by its offsets is listed as classic, without
// a protocol type. The filters of v4 and v5 ignore case.
func (c *conn) listGroups(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.ListGroupsRequest)
	resp := req.ResponseKind().(*kmsg.ListGroupsResponse)
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	c.srv.refreshCoordinators(ctx)
	names, err := c.srv.engine.Groups(ctx)
	var shareNames []string
	if err == nil && c.srv.sharesEnabled() {
		shareNames, err = c.srv.shares.ShareGroups(ctx)
	}
	if err == nil {
		err = c.srv.groups.LoadAll(ctx)
	}
	if err != nil {
		resp.ErrorCode = coordinatorCode(c.logUnexpected(r, err))
		return resp, nil
	}
	listed := c.srv.groups.List()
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
		if !at.Known || c.srv.peers.Down(at.Broker) { // no broker would list the group, so it would look deleted
			return &kmsg.ListGroupsResponse{Version: resp.Version, ErrorCode: errcode.CoordinatorNotAvailable}, nil
		}
		if !at.Mine || !has(req.StatesFilter, g.State) || !has(req.TypesFilter, g.Type) {
			continue
		}
		rg := kmsg.NewListGroupsResponseGroup()
		rg.Group, rg.ProtocolType, rg.GroupState, rg.GroupType = name, g.ProtocolType, g.State, g.Type
		resp.Groups = append(resp.Groups, rg)
	}
	slices.SortFunc(resp.Groups, func(a, b kmsg.ListGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
	return resp, nil
}

// refreshCoordinators precedes a list that clients join from all brokers. A broker that has just been given a slot
// would otherwise leave its entries to the previous owner.
func (s *Server) refreshCoordinators(ctx context.Context) {
	if len(s.engine.Cluster().Brokers) > 1 {
		_ = s.engine.Ready(ctx) // without a heartbeat, the coordinators soon become unknown
	}
}
