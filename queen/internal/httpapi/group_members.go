package httpapi

import (
	"maps"
	"slices"

	"queenmq/queen/api"
	"queenmq/queen/queentype"
)

// groupMembers serves GET /api/v1/consumer-groups/{group}/members.
func (s *Server) groupMembers(x *exchange) (response, error) {
	ctx, cancel := x.context()
	defer cancel()
	m, err := x.caller.DescribeGroup(ctx, x.names.group)
	if err != nil {
		return response{}, err
	}
	return okJSON(api.GroupMembers{
		Name: groupName(x.names.group), State: m.State, Protocol: orNull(m.Protocol), Assignor: orNull(m.Assignor),
		Members: convert(m.Members, apiGroupMember),
	}), nil
}

func apiGroupMember(m *queentype.GroupMember) api.GroupMember {
	member := api.GroupMember{ID: m.ID, InstanceID: orNull(m.InstanceID), ClientID: m.ClientID, Host: m.Host, Assignments: []api.Assignment{}}
	for _, queue := range slices.Sorted(maps.Keys(m.Assigned)) {
		if numbers := m.Assigned[queue]; len(numbers) > 0 {
			member.Assignments = append(member.Assignments, api.Assignment{Queue: queue, Partitions: slices.Sorted(slices.Values(numbers))})
		}
	}
	return member
}
