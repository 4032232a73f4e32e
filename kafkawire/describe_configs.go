package kafkawire

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/placement"
	"queenmq/kafkawire/internal/topicconfig"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// describedGroupsMax limits the groups in one DescribeConfigs request. Any name is a group,
// so nothing else would limit the response.
const describedGroupsMax = 10_000

var errTooManyGroups = fmt.Errorf("%w: describe at most %d groups in one request", queentype.ErrInvalidRequest, describedGroupsMax)

// describeConfigs handles DescribeConfigs (32) v0–4 for topics, groups and brokers. Any
// broker describes any live broker, using its own settings.
//
// Unlike Kafka, it describes a repeated resource only once. Otherwise every ten bytes of
// a request could add ten kilobytes to the response.
func (c *conn) describeConfigs(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DescribeConfigsRequest)
	resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
	seen := make(map[configResource]bool, len(req.Resources))
	groups := 0
	for _, res := range req.Resources {
		key := configResource{res.ResourceType, res.ResourceName}
		if seen[key] {
			continue
		}
		seen[key] = true
		rr := kmsg.NewDescribeConfigsResponseResource()
		rr.ResourceType, rr.ResourceName = res.ResourceType, res.ResourceName
		if key.kind == kmsg.ConfigResourceTypeGroupConfig {
			groups++
			if groups > describedGroupsMax {
				rr.ErrorCode, rr.ErrorMessage = codeOf(errTooManyGroups), message(errTooManyGroups)
				resp.Resources = append(resp.Resources, rr)
				continue
			}
		}
		configs, err := c.describeResource(ctx, r, key)
		if err != nil {
			rr.ErrorCode, rr.ErrorMessage = codeOf(c.logUnexpected(r, err)), message(err)
		}
		for _, rc := range configs {
			if len(res.ConfigNames) > 0 && !slices.Contains(res.ConfigNames, rc.Name) {
				continue
			}
			if !req.IncludeSynonyms {
				rc.ConfigSynonyms = nil
			}
			if !req.IncludeDocumentation {
				rc.Documentation = nil
			}
			rr.Configs = append(rr.Configs, rc)
		}
		resp.Resources = append(resp.Resources, rr)
	}
	return resp, nil
}

// configResource identifies the topic, group or broker that configs belong to.
type configResource struct {
	kind kmsg.ConfigResourceType
	name string
}

// checkConfigResource accepts a valid topic name, the id of a live broker, or the empty broker
// name that stands for the cluster. It requires op on the topic or the cluster.
func (c *conn) checkConfigResource(r *request, op access.Operation, res configResource) error {
	resource := access.Cluster()
	if res.kind == kmsg.ConfigResourceTypeTopic {
		resource = access.Topic(res.name)
	}
	if err := r.require(op, resource); err != nil {
		return err
	}
	switch {
	case res.kind == kmsg.ConfigResourceTypeTopic:
		if !validTopicName(res.name) {
			return fmt.Errorf("%w: %q is not a valid topic name", queentype.ErrInvalidName, res.name)
		}
		return nil
	case res.kind != kmsg.ConfigResourceTypeBroker:
		return fmt.Errorf("%w: resource type %d is not supported; only topics, groups and brokers have configs", queentype.ErrInvalidRequest, res.kind)
	case res.name == "":
		return nil
	}
	return c.checkBrokerID(res.name)
}

func (c *conn) checkBrokerID(name string) error {
	id, err := strconv.ParseInt(name, 10, 32)
	if err != nil {
		return fmt.Errorf("%w: broker id must be an integer, but it is: %s", queentype.ErrInvalidRequest, name)
	}
	cl := c.cluster()
	if !slices.ContainsFunc(placement.Brokers(cl), func(b queentype.Broker) bool { return b.ID == int32(id) }) {
		return fmt.Errorf("%w: unexpected broker id, expected %d or empty string, but received %s", queentype.ErrInvalidRequest, cl.Self, name)
	}
	return nil
}

func (c *conn) describeResource(ctx context.Context, r *request, res configResource) ([]topicconfig.Entry, error) {
	if res.kind == kmsg.ConfigResourceTypeGroupConfig {
		return describeGroupConfigs(ctx, c.caller(ctx, r), res.name)
	}
	if err := c.checkConfigResource(r, access.DescribeConfigs, res); err != nil {
		return nil, err
	}
	if res.kind == kmsg.ConfigResourceTypeTopic {
		q, err := c.caller(ctx, r).DescribeConfigs(ctx, res.name)
		if err != nil {
			return nil, denial(access.KindTopic, err)
		}
		return topicconfig.Describe(&q), nil
	}
	defaults, err := c.srv.engine.TopicDefaults(ctx)
	if err != nil {
		return nil, err
	}
	bounds, err := c.srv.describeGroupBounds(ctx)
	if err != nil {
		return nil, err
	}
	entries := append(topicconfig.DescribeDefaults(defaults), bounds...)
	if res.name == "" { // the cluster lists only the defaults that were set
		entries = slices.DeleteFunc(entries, func(e topicconfig.Entry) bool { return e.IsDefault })
	} else {
		entries = append(entries, c.srv.readOnlyConfigs(res.name)...)
	}
	slices.SortFunc(entries, func(a, b topicconfig.Entry) int { return strings.Compare(a.Name, b.Name) })
	return entries, nil
}

// readOnlyConfigs returns the broker configs that tools look up and that are fixed at startup.
func (s *Server) readOnlyConfigs(id string) []topicconfig.Entry {
	static, builtin := kmsg.ConfigSourceStaticBrokerConfig, kmsg.ConfigSourceDefaultConfig
	g := s.cfg.Groups
	return []topicconfig.Entry{
		topicconfig.ReadOnly("broker.id", id, static, kmsg.ConfigTypeInt),
		topicconfig.ReadOnly("node.id", id, static, kmsg.ConfigTypeInt),
		topicconfig.ReadOnly("auto.create.topics.enable", strconv.FormatBool(s.cfg.AutoCreate), static, kmsg.ConfigTypeBoolean),
		topicconfig.ReadOnly("num.partitions", strconv.Itoa(s.cfg.DefaultPartitions), static, kmsg.ConfigTypeInt),
		topicconfig.ReadOnly("default.replication.factor", "1", builtin, kmsg.ConfigTypeInt),
		topicconfig.ReadOnly("delete.topic.enable", "true", builtin, kmsg.ConfigTypeBoolean),
		topicconfig.ReadOnly("log.retention.hours", "168", builtin, kmsg.ConfigTypeInt),
		topicconfig.ReadOnly("offsets.topic.replication.factor", "1", builtin, kmsg.ConfigTypeShort),
		topicconfig.ReadOnly("transaction.state.log.replication.factor", "1", builtin, kmsg.ConfigTypeShort),
		topicconfig.ReadOnly("transaction.state.log.min.isr", "1", builtin, kmsg.ConfigTypeInt),
		topicconfig.ReadOnly("offsets.retention.minutes", strconv.FormatInt(int64((g.OffsetsRetention+time.Minute-1)/time.Minute), 10), static, kmsg.ConfigTypeInt),
		topicconfig.ReadOnly("offsets.retention.check.interval.ms", strconv.FormatInt(g.expiryInterval().Milliseconds(), 10), builtin, kmsg.ConfigTypeLong),
		topicconfig.ReadOnly("offset.metadata.max.bytes", strconv.Itoa(g.OffsetMetadataBytesMax), static, kmsg.ConfigTypeInt),
		topicconfig.ReadOnly("socket.request.max.bytes", strconv.Itoa(s.cfg.ProduceBytesMax), static, kmsg.ConfigTypeInt),
		topicconfig.ReadOnly("fetch.max.bytes", strconv.Itoa(s.cfg.FetchBytesMax), static, kmsg.ConfigTypeInt),
		topicconfig.ReadOnly("group.initial.rebalance.delay.ms", strconv.FormatInt(g.InitialDelay.Milliseconds(), 10), static, kmsg.ConfigTypeInt),
		topicconfig.ReadOnly("group.max.size", strconv.Itoa(g.MembersMax), static, kmsg.ConfigTypeInt),
	}
}
