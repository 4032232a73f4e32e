package kafkaread

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Topic is the metadata of a topic.
type Topic struct {
	Name       string
	ClusterID  string
	ID         TopicID
	Internal   bool
	Partitions []Partition // by number
	Replicas   int         // the fewest of any partition, because a reassignment adds some for a while; 0 if unknown
	Err        error
}

// TopicID is zero before Kafka 2.8.
type TopicID [16]byte

// String returns the id as Kafka's tools print it, or "" if it is zero.
func (id TopicID) String() string {
	if id == (TopicID{}) {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// Partition addresses a partition at its leader. A broker with another leader epoch refuses a
// request for it.
type Partition struct {
	Topic       string
	TopicID     TopicID
	Number      int32
	Leader      int32 // -1 if there is none
	LeaderEpoch int32 // -1 if unknown
}

// unmarkedInternal lists the topics that Kafka itself uses, but does not always mark as internal.
var unmarkedInternal = []string{offsetsTopic, "__transaction_state", "__share_group_state", "__cluster_metadata", "__remote_log_metadata"}

// Topics returns the named topics, or without names all that the login may describe, by name.
func (c *Cluster) Topics(ctx context.Context, names ...string) ([]Topic, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = false
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return nil, err
	}
	topics := make([]Topic, len(resp.Topics))
	for i, rt := range resp.Topics {
		t := Topic{Name: orZero(rt.Topic), ClusterID: orZero(resp.ClusterID), ID: rt.TopicID, Err: kerr.ErrorForCode(rt.ErrorCode)}
		t.Internal = rt.IsInternal || slices.Contains(unmarkedInternal, t.Name)
		for n := range rt.Partitions {
			t.Partitions = append(t.Partitions, Partition{Topic: t.Name, TopicID: t.ID, Number: int32(n), Leader: -1, LeaderEpoch: -1})
		}
		for _, rp := range rt.Partitions {
			if rp.Partition >= 0 && int(rp.Partition) < len(t.Partitions) {
				t.Partitions[rp.Partition].Leader, t.Partitions[rp.Partition].LeaderEpoch = rp.Leader, rp.LeaderEpoch
			}
			if n := len(rp.Replicas); n > 0 && (t.Replicas == 0 || n < t.Replicas) {
				t.Replicas = n
			}
		}
		topics[i] = t
	}
	slices.SortFunc(topics, func(a, b Topic) int { return strings.Compare(a.Name, b.Name) })
	if len(names) == 0 {
		c.listsOffsetsTopic.Store(slices.ContainsFunc(topics, func(t Topic) bool { return t.Name == offsetsTopic }))
	}
	return topics, nil
}

// HidesTopics reports whether the login may describe only some of the names that start with
// prefix. Kafka leaves the other topics out of its lists without an error.
func (c *Cluster) HidesTopics(ctx context.Context, prefix string) (bool, error) {
	topics, err := c.Topics(ctx, UnusedName(prefix))
	return len(topics) == 1 && Denied(topics[0].Err), err
}

// UnusedName returns a name with the prefix that no topic or group has.
func UnusedName(prefix string) string { return prefix + "queen-mirror-" + rand.Text() }

// Setting is a config with a value that is not null.
type Setting struct {
	Name, Value string
	Explicit    bool // it is set on the topic or group itself
}

// Settings holds the configs of a topic or group, by name.
type Settings struct {
	List []Setting
	Err  error
}

// Value returns the value of a config, or "".
func (s Settings) Value(name string) string {
	if i := slices.IndexFunc(s.List, func(e Setting) bool { return e.Name == name }); i >= 0 {
		return s.List[i].Value
	}
	return ""
}

var errNoResponse = errors.New("the broker left it out of its response")

// TopicSettings returns the effective configs of each topic.
func (c *Cluster) TopicSettings(ctx context.Context, topics []string) (map[string]Settings, error) {
	return c.settings(ctx, kmsg.ConfigResourceTypeTopic, kmsg.ConfigSourceDynamicTopicConfig, topics)
}

// GroupSettings returns the effective configs of each group. Kafka has them since 4.0.
func (c *Cluster) GroupSettings(ctx context.Context, groups []string) (map[string]Settings, error) {
	return c.settings(ctx, kmsg.ConfigResourceTypeGroupConfig, kmsg.ConfigSourceGroupConfig, groups)
}

func (c *Cluster) settings(ctx context.Context, kind kmsg.ConfigResourceType, own kmsg.ConfigSource, names []string) (map[string]Settings, error) {
	all := make(map[string]Settings, len(names))
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range names {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name})
		all[name] = Settings{Err: errNoResponse}
	}
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return nil, c.explain(ctx, kmsg.DescribeConfigs, err)
	}
	for _, r := range resp.Resources {
		s := Settings{Err: kerr.ErrorForCode(r.ErrorCode)}
		for _, e := range r.Configs {
			if e.Value != nil {
				s.List = append(s.List, Setting{Name: e.Name, Value: *e.Value, Explicit: e.Source == own || resp.Version == 0 && !e.IsDefault})
			}
		}
		slices.SortFunc(s.List, func(a, b Setting) int { return strings.Compare(a.Name, b.Name) })
		all[r.ResourceName] = s
	}
	return all, nil
}

// Sizes returns the bytes that each topic takes on disk, counting each partition's largest replica.
func (c *Cluster) Sizes(ctx context.Context) (map[string]int64, error) {
	brokers, err := c.admin.DescribeAllLogDirs(ctx, nil)
	if err != nil {
		return nil, err
	}
	largest, sizes := make(map[partitionKey]int64), make(map[string]int64)
	for _, dirs := range brokers {
		for _, dir := range dirs {
			for _, p := range dir.Topics.Sorted() {
				key := partitionKey{p.Topic, p.Partition}
				sizes[p.Topic] += max(0, p.Size-largest[key])
				largest[key] = max(largest[key], p.Size)
			}
		}
	}
	return sizes, nil
}
