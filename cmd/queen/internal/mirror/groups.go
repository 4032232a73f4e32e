package mirror

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/queen/api"
)

const (
	groupInterval = 2 * time.Second
	// resendInterval is how often unchanged offsets are sent, and group configs are read.
	resendInterval  = 30 * time.Second
	groupOffsetsMax = 100_000 // in one request
	// offsetsAgeMax is the age above which offsets are read again before they are sent.
	offsetsAgeMax = 2 * time.Second
	// coordinatorWait is how long the last copy of the groups waits for a coordinator.
	coordinatorWait = 5 * time.Second
)

// groups holds the selected groups of the source, by name.
type groups map[string]*group

type group struct {
	GroupResult
	exists  bool              // the source lists it, or has offsets of it
	sent    [sha256.Size]byte // a digest of the offsets that were sent last
	sentAt  time.Time
	configs map[string]string // the values that were sent last
	topics  []string          // the selected topics in which it has offsets
	pending []string          // the selected topics in which it has offsets in an open transaction
}

// otherKind reports whether nothing is copied, because the group's name has another use on Queen.
func (g *group) otherKind() bool { return g.Active && len(g.UsedTopics) == 0 }

const otherKind = "group %s is not copied, because Queen has another kind of group with that name"

// objections returns, by topic, a reason why a group's offsets in it are not final on Queen.
func (all groups) objections() map[string]error {
	objections := make(map[string]error)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		g := all[name]
		for _, topic := range g.pending {
			objections[topic] = fmt.Errorf(pendingOffsets+"; wait until it ends or times out and promote again, or add --force to let the group read those records again", name)
		}
		for _, topic := range g.topics {
			if g.otherKind() {
				objections[topic] = fmt.Errorf(otherKind+"; delete that group or leave this one out with --exclude-groups, and promote again", name)
			}
		}
	}
	return objections
}

// position is a group's offsets in the topics that are copied.
type position struct {
	kafkaread.Commits
	readAt time.Time
	exists bool // it has offsets in any topic
}

func (p position) digest() [sha256.Size]byte { return sha256.Sum256(fmt.Append(nil, p.List)) }

const pendingOffsets = "group %s has offsets in an open transaction on the source"

var errGroupDenied = errors.New("the source denies Describe on this group; grant it to the mirror's login, or leave the group out with --exclude-groups")

// finishGroups copies the groups once, through any outage but that of a coordinator, which may have
// lost its offsets for good.
func (m *Mirror) finishGroups(ctx context.Context) error {
	for start := time.Now(); ; {
		err := m.copyGroups(ctx, true)
		if kafkaread.LacksCoordinator(err) && time.Since(start) > coordinatorWait {
			m.groupsErr = err
			return nil
		}
		if stop := m.tolerate(ctx, groupOutage, err); stop != nil || err == nil {
			return stop
		}
	}
}

// copyGroups sends the offsets of all selected groups to Queen. It returns the first passing
// error, after it has copied the other groups. With last, it spares no request to show that it has all.
func (m *Mirror) copyGroups(ctx context.Context, last bool) (failure error) {
	list, err := m.cfg.Source.Groups(ctx)
	if err != nil {
		return fmt.Errorf("list the source's groups: %w", err)
	}
	for _, prefix := range m.cfg.Groups.prefixes() { // named groups need no list
		failure = cmp.Or(failure, list.Incomplete)
		if list.Unchecked && last && failure == nil {
			failure = m.cfg.Source.ProbeCoordinators(ctx, list, prefix)
		}
	}
	listed := m.selectGroups(list.Groups)
	for chunk := range slices.Chunk(listed, describeMax) {
		var requests errgroup.Group
		requests.SetLimit(requestsMax)
		for i, at := range m.positions(ctx, chunk...) {
			g := m.groups[chunk[i].Name]
			requests.Go(func() error { return m.copyGroup(ctx, g, chunk[i], at) })
		}
		if err := requests.Wait(); fatal(err) {
			return err
		} else if failure == nil {
			failure = err
		}
	}
	for _, name := range m.cfg.Groups.names() {
		if g := m.groups[name]; failure == nil && !g.exists && g.Error == "" {
			m.notices.once("the source has no group %q", name)
		}
	}
	return failure
}

// positions reads the offsets of groups.
func (m *Mirror) positions(ctx context.Context, groups ...kafkaread.Group) (all []position) {
	now := time.Now()
	read := m.cfg.Source.Commits(ctx, groups)
	doubtful := m.doubtfulPromoted(ctx, read)
	for _, commits := range read {
		exists := len(commits.List) > 0
		m.view(func() {
			// The offsets of a topic that has stopped, or is yet to be compared, may refer to other records than Queen holds.
			lacks := func(topic string, partition int32) bool {
				t := m.topics[topic]
				return t == nil || t.err != nil || doubtful[topic] || int(partition) >= len(t.partitions) || !t.promoted && !t.partitions[partition].trusted
			}
			commits.List = slices.DeleteFunc(commits.List, func(c kafkaread.Commit) bool { return lacks(c.Topic, c.Partition) })
			commits.Pending = slices.DeleteFunc(commits.Pending, func(topic string) bool { return lacks(topic, 0) })
		})
		all = append(all, position{commits, now, exists})
	}
	return all
}

// selectGroups brings m.groups up to date, and returns them by name. To the source's list it adds the
// groups that the user named or that were copied before, because the list may omit any.
func (m *Mirror) selectGroups(listed []kafkaread.Group) (selected []kafkaread.Group) {
	candidates := slices.Clone(listed)
	m.view(func() {
		for _, g := range m.copiedGroups {
			candidates = append(candidates, kafkaread.UnlistedGroup(g.Group, g.Share))
		}
	})
	for _, name := range m.cfg.Groups.names() {
		candidates = append(candidates, kafkaread.UnlistedGroup(name, false))
	}
	current := make(groups, len(listed))
	for i, g := range candidates {
		if current[g.Name] == nil && m.cfg.Groups.Match(g.Name) {
			current[g.Name] = cmp.Or(m.groups[g.Name], &group{GroupResult: GroupResult{Group: g.Name}})
			current[g.Name].exists = i < len(listed)
			selected = append(selected, g)
		}
	}
	m.groups = current
	slices.SortFunc(selected, func(a, b kafkaread.Group) int { return strings.Compare(a.Name, b.Name) })
	return selected
}

func (m *Mirror) failGroup(g *group, err error) {
	g.Error = err.Error()
	if !m.readOnly {
		m.notices.once("group %s is not copied: %v", g.Group, err)
	}
}

func (m *Mirror) copyGroup(ctx context.Context, g *group, listed kafkaread.Group, at position) error {
	due := time.Since(g.sentAt) > resendInterval
	var err error
	if at.Err == nil {
		g.Share, g.Error = listed.Share(), ""
		g.note(at)
		if len(at.List) == 0 || !due && (g.otherKind() || slices.Equal(g.topics, g.UsedTopics) || at.digest() == g.sent && g.Behind == 0) {
			return nil
		}
		retried := false
		err = m.retry(ctx, func() error {
			// Old offsets could replace newer ones from another mirror, such as that of promote.
			if retried || time.Since(at.readAt) > offsetsAgeMax {
				at = m.positions(ctx, listed)[0]
				if at.Err != nil {
					return nil //nolint:nilerr // an error of the source, which is handled below
				}
			}
			retried = true
			g.note(at)
			return m.sendOffsets(ctx, g, at.List)
		})
	}
	switch {
	case fatal(err) || ctx.Err() != nil:
		return cmp.Or(err, context.Cause(ctx))
	case kafkaread.Denied(at.Err):
		m.failGroup(g, errGroupDenied)
		return nil
	case errors.Is(at.Err, kerr.GroupIDNotFound): // just deleted
		return nil
	case listed.Share() && !g.exists && (errors.Is(at.Err, kafkaread.ErrUnsupported) || errors.Is(at.Err, kerr.UnsupportedVersion)):
		return nil // the source has no share groups
	case at.Err != nil:
		return fmt.Errorf("read the offsets of the source's group %s: %w", g.Group, at.Err)
	case notServed(err):
		m.failGroup(g, errOlderQueen)
		return nil
	case err != nil:
		m.failGroup(g, fmt.Errorf("Queen refused its offsets: %w", err))
		return nil
	}
	g.sent = at.digest()
	if due {
		g.sentAt = time.Now()
	}
	switch {
	case g.otherKind():
		m.notices.once(otherKind, g.Group)
	case g.Active:
		m.notices.once("group %s is or was in use on Queen, so its offsets in %s are not copied", g.Group, some("topic", g.UsedTopics))
	case due && listed.Type != "" && !m.readOnly:
		m.copyGroupConfigs(ctx, g)
	}
	return nil
}

// note takes what the source has returned for the group.
func (g *group) note(at position) {
	g.Offsets, g.pending, g.exists, g.topics = len(at.List), at.Pending, g.exists || at.exists, nil
	for _, c := range at.List {
		if n := len(g.topics); n == 0 || g.topics[n-1] != c.Topic {
			g.topics = append(g.topics, c.Topic)
		}
	}
}

func (m *Mirror) sendOffsets(ctx context.Context, g *group, commits []kafkaread.Commit) error {
	g.Behind, g.Active, g.UsedTopics = 0, false, nil
	for chunk := range slices.Chunk(commits, groupOffsetsMax) {
		body := api.MirrorOffsets{Group: g.Group, Share: g.Share, Offsets: make([]api.MirrorOffset, len(chunk)), Validate: m.readOnly}
		for i, c := range chunk {
			body.Offsets[i] = api.MirrorOffset{Topic: c.Topic, Partition: c.Partition, Offset: c.Offset, Metadata: []byte(c.Metadata)}
		}
		got, err := m.queen().CopyMirrorGroup(ctx, body)
		if err != nil {
			return err
		}
		g.Active, g.Behind, g.UsedTopics = g.Active || got.Active, g.Behind+got.Behind, slices.Compact(append(g.UsedTopics, got.UsedTopics...))
	}
	return nil
}

// copyGroupConfigs copies the configs that are set on the group itself, when they appear or change.
// A failure is only a warning, because the group works without them.
func (m *Mirror) copyGroupConfigs(ctx context.Context, g *group) {
	all, err := m.cfg.Source.GroupSettings(ctx, []string{g.Group})
	settings := all[g.Group]
	if kafkaread.Denied(settings.Err) {
		m.notices.once("group configs are not copied where the source denies DescribeConfigs on the group")
	}
	if err != nil || settings.Err != nil { // Kafka 3 has no group configs
		return
	}
	changes, current := make(map[string]*string), make(map[string]string)
	for name := range g.configs {
		changes[name] = nil
	}
	for _, s := range settings.List {
		if s.Explicit {
			current[s.Name], changes[s.Name] = s.Value, &s.Value
		}
	}
	for name, value := range changes {
		if old, sent := g.configs[name]; sent && value != nil && *value == old {
			continue
		}
		err := m.retry(ctx, func() error { // one at a time, so that a refused config does not hold back the others
			_, err := m.queen().AlterGroupConfigs(ctx, g.Group, map[string]*string{name: value})
			return err
		})
		if err != nil && ctx.Err() == nil {
			m.notices.once("config %s of group %s is not copied: %v", name, g.Group, err)
		}
	}
	g.configs = current
}
