package kafkawire

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/topicconfig"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// incrementalAlterConfigs handles IncrementalAlterConfigs (44) v0–1 for topics, groups and
// the cluster-wide broker configs.
func (c *conn) incrementalAlterConfigs(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.IncrementalAlterConfigsRequest)
	resp := req.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
	counts := make(map[configResource]int)
	for _, res := range req.Resources {
		counts[configResource{res.ResourceType, res.ResourceName}]++
	}
	for _, res := range req.Resources {
		key := configResource{res.ResourceType, res.ResourceName}
		err := c.alterResource(ctx, r, key, configUpdate{changes: res.Configs, validateOnly: req.ValidateOnly, duplicate: counts[key] > 1})
		rr := kmsg.NewIncrementalAlterConfigsResponseResource()
		rr.ResourceType, rr.ResourceName = res.ResourceType, res.ResourceName
		rr.ErrorCode, rr.ErrorMessage = codeOf(c.logUnexpected(r, err)), message(err)
		resp.Resources = append(resp.Resources, rr)
	}
	return resp, nil
}

// configUpdate holds the changes that a request makes to one resource.
type configUpdate struct {
	changes      []topicconfig.Change
	replace      bool // omitted configs return to their defaults
	validateOnly bool
	duplicate    bool // the request lists the resource more than once
}

func (c *conn) alterResource(ctx context.Context, r *request, res configResource, u configUpdate) error {
	switch {
	case u.duplicate:
		return fmt.Errorf("%w: each resource must appear at most once", queentype.ErrInvalidRequest)
	case res.kind == kmsg.ConfigResourceTypeGroupConfig:
		return alterGroupConfigs(ctx, c.caller(ctx, r), res.name, u)
	case res.kind == kmsg.ConfigResourceTypeTopic && res.name == "":
		return fmt.Errorf("%w: default topic resources are not allowed", queentype.ErrInvalidRequest)
	}
	if err := c.checkConfigResource(r, access.AlterConfigs, res); err != nil {
		return err
	}
	if res.kind == kmsg.ConfigResourceTypeBroker {
		// All brokers share one log, so a change addressed to one broker applies to all.
		// Replacing one broker's configs must not drop the cluster's other defaults.
		u.replace = u.replace && res.name == ""
		return c.alterBrokerConfigs(ctx, u)
	}
	_, err := c.caller(ctx, r).Reconfigure(ctx, res.name, func(q *queentype.Queue) (queentype.OptionsPatch, error) {
		patch, err := topicconfig.Alter(q, u.changes, u.replace)
		patch.Validate = u.validateOnly
		return patch, err
	})
	return denial(access.KindTopic, err)
}

func (c *conn) alterTopicDefaults(ctx context.Context, u configUpdate) error {
	current, err := c.srv.engine.TopicDefaults(ctx)
	if err != nil {
		return err
	}
	updates, err := topicconfig.AlterDefaults(current, u.changes, u.replace)
	if err != nil || u.validateOnly || len(updates) == 0 {
		return err
	}
	return c.srv.engine.SetTopicDefaults(ctx, updates)
}
