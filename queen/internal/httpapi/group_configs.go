package httpapi

import (
	"maps"
	"slices"

	"queenmq/queen/admin"
	"queenmq/queen/api"
	"queenmq/queen/queentype"
)

// groupConfigs serves GET /api/v1/consumer-groups/{group}/configs.
func (s *Server) groupConfigs(x *exchange) (response, error) {
	ctx, cancel := x.context()
	defer cancel()
	configs, err := x.caller.GroupConfigs(ctx, x.names.group)
	return okJSON(apiGroupConfigs(x.names.group, configs)), err
}

// alterGroupConfigs serves POST /api/v1/consumer-groups/{group}/configs {"configs":{…}}.
func (s *Server) alterGroupConfigs(x *exchange) (response, error) {
	var body topicBody
	switch err := x.readBodyFields(fieldReaders{"configs": body.readConfigs}); {
	case err != nil:
		return response{}, err
	case body.configs == nil:
		return response{}, badRequest("invalid_request", "configs is missing")
	}
	ctx, cancel := x.context()
	defer cancel()
	configs, err := x.caller.SetGroupConfigs(ctx, x.names.group, body.configs)
	return okJSON(apiGroupConfigs(x.names.group, configs)), err
}

func apiGroupConfigs(group string, configs []admin.GroupConfig) api.GroupConfigs {
	out := api.GroupConfigs{Group: group, Configs: map[string]string{}, Overridden: []string{}, NoEffect: []string{}}
	for _, c := range configs {
		out.Configs[c.Key.Name] = c.Value
		if c.Overridden {
			out.Overridden = append(out.Overridden, c.Key.Name)
		}
		if c.Key.NoEffect {
			out.NoEffect = append(out.NoEffect, c.Key.Name)
		}
	}
	return out
}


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
