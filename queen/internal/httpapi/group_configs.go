package httpapi

import (
	"queenmq/queen/admin"
	"queenmq/queen/api"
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
