package kafkawire

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/placement"
	"queenmq/queen/access"
)

// listableResources are the resource types that ListConfigResources accepts.
var listableResources = []kmsg.ConfigResourceType{
	kmsg.ConfigResourceTypeGroupConfig, kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigResourceTypeBrokerLogger,
	kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeTopic,
}

// listConfigResources handles ListConfigResources (74) v0–1 (KIP-1142). It lists topics,
// brokers, and the groups that have configs. There are no broker loggers, and no client
// metrics subscriptions, which are all that v0 asks for.
func (c *conn) listConfigResources(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.ListConfigResourcesRequest)
	resp := req.ResponseKind().(*kmsg.ListConfigResourcesResponse)
	resp.ErrorCode = codeOf(r.require(access.DescribeConfigs, access.Cluster()))
	if resp.ErrorCode != errcode.None || req.Version == 0 {
		return resp, nil
	}
	for _, kind := range req.ResourceTypes {
		if !slices.Contains(listableResources, kmsg.ConfigResourceType(kind)) {
			resp.ErrorCode = errcode.UnsupportedVersion
			return resp, nil
		}
	}
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	for _, kind := range listableResources {
		if len(req.ResourceTypes) > 0 && !slices.Contains(req.ResourceTypes, int8(kind)) {
			continue
		}
		names, err := c.configResourceNames(ctx, kind)
		if err != nil {
			resp.ErrorCode, resp.ConfigResources = codeOf(c.logUnexpected(r, err)), nil
			break
		}
		for _, name := range names {
			resp.ConfigResources = append(resp.ConfigResources, kmsg.ListConfigResourcesResponseConfigResource{Name: name, Type: int8(kind)})
		}
	}
	return resp, nil
}

func (c *conn) configResourceNames(ctx context.Context, kind kmsg.ConfigResourceType) (names []string, err error) {
	switch kind {
	case kmsg.ConfigResourceTypeGroupConfig:
		return c.srv.engine.ConfiguredGroups(ctx)
	case kmsg.ConfigResourceTypeBroker:
		for _, b := range placement.Brokers(c.cluster()) {
			names = append(names, strconv.Itoa(int(b.ID)))
		}
	case kmsg.ConfigResourceTypeTopic:
		image, err := c.srv.topicCache.Fresh(ctx)
		if err != nil {
			return nil, err
		}
		names = slices.Sorted(maps.Keys(image.ByName))
	}
	return names, nil
}
