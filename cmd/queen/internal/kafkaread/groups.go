package kafkaread

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Group is a group of any type.
type Group struct {
	Name string
	Type string // classic, consumer, share or streams; empty before Kafka 3.8
}

// UnlistedGroup returns a group that the cluster does not list.
func UnlistedGroup(name string, share bool) Group {
	if share {
		return Group{Name: name, Type: "share"}
	}
	return Group{Name: name}
}

// Share reports whether it is a share group.
func (g Group) Share() bool { return g.Type == "share" }

func (c *Cluster) listGroups(ctx context.Context) ([]Group, error) {
	var groups []Group
	for _, shard := range c.client.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest()) {
		if shard.Err != nil {
			return nil, shard.Err
		}
		resp := shard.Resp.(*kmsg.ListGroupsResponse)
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return nil, err
		}
		for _, g := range resp.Groups {
			groups = append(groups, Group{Name: g.Group, Type: strings.ToLower(g.GroupType)})
		}
	}
	slices.SortFunc(groups, func(a, b Group) int { return strings.Compare(a.Name, b.Name) })
	return slices.Compact(groups), nil
}

// DeniesGroup reports whether the login may not describe a group, which need not exist.
func (c *Cluster) DeniesGroup(ctx context.Context, name string) (denied bool, err error) {
	// Any broker checks the permission first. A search for the coordinator would make a new cluster
	// create its offsets topic.
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{name}
	for _, broker := range c.client.DiscoveredBrokers() {
		var resp *kmsg.DescribeGroupsResponse
		resp, err = req.RequestWith(ctx, broker)
		if err == nil {
			return len(resp.Groups) == 1 && resp.Groups[0].ErrorCode == kerr.GroupAuthorizationFailed.Code, nil
		}
	}
	return false, err
}

// Commit is a committed offset, or the start offset of a share group.
type Commit struct {
	Topic     string
	Partition int32
	Offset    int64
	Metadata  string
}

// Commits holds the offsets of a group, by topic and partition.
type Commits struct {
	List []Commit
	// Pending holds the topics in which an open transaction may replace an offset. Kafka tells since 2.5.
	Pending []string
	Err     error
}

func (c *Commits) add(commit Commit, err error) {
	c.Err = cmp.Or(c.Err, err)
	if err == nil && commit.Offset >= 0 {
		c.List = append(c.List, commit)
	}
}

// Commits returns the offsets of each group.
func (c *Cluster) Commits(ctx context.Context, groups []Group) []Commits {
	var names []string
	for _, g := range groups {
		if !g.Share() {
			names = append(names, g.Name)
		}
	}
	fetched := c.admin.FetchManyOffsets(kadm.RequireStable(ctx), names...)
	pending := make(map[string][]string)
	for name, got := range fetched {
		got.Fetched.Each(func(o kadm.OffsetResponse) {
			if errors.Is(o.Err, kerr.UnstableOffsetCommit) && !slices.Contains(pending[name], o.Topic) {
				pending[name] = append(pending[name], o.Topic)
			}
		})
	}
	// That response lacks the offsets that the open transactions would replace.
	maps.Copy(fetched, c.admin.FetchManyOffsets(ctx, slices.Collect(maps.Keys(pending))...))
	all := make([]Commits, len(groups))
	for i, g := range groups {
		switch got, ok := fetched[g.Name]; {
		case g.Share():
			all[i] = c.shareStarts(ctx, g.Name)
		case !ok:
			all[i].Err = errNoResponse
		default:
			all[i].Err, all[i].Pending = got.Err, pending[g.Name]
			for _, o := range got.Fetched.Sorted() {
				all[i].add(Commit{o.Topic, o.Partition, o.At, o.Metadata}, o.Err)
			}
		}
		slices.SortFunc(all[i].List, func(a, b Commit) int {
			return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
		})
	}
	return all
}

func (c *Cluster) shareStarts(ctx context.Context, group string) (starts Commits) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return Commits{Err: c.explain(ctx, kmsg.DescribeShareGroupOffsets, err)}
	}
	for _, g := range resp.Groups {
		starts.Err = kerr.ErrorForCode(g.ErrorCode)
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				starts.add(Commit{Topic: t.Topic, Partition: p.Partition, Offset: p.StartOffset}, kerr.ErrorForCode(p.ErrorCode))
			}
		}
	}
	return starts
}
