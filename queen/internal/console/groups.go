package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// groupName converts the engine's name of a group to the one in pages and URLs.
func groupName(group string) string { return queentype.GroupName(group) }

// groupLabel returns the text that a page shows for a group, given either of its names. It explains
// the name of the default group.
func groupLabel(group string) string {
	if engineGroup(group) == "" {
		return "default group (" + access.DefaultGroupName + ")"
	}
	return group
}

// engineGroup is the inverse of groupName.
func engineGroup(name string) string {
	if name == access.DefaultGroupName {
		return ""
	}
	return name
}

// group returns the engine's name of the group that the request names.
func (r *request) group() (string, error) {
	if r.Get("group") == "" {
		return "", badInput("the group name is missing")
	}
	_, err := queentype.StoredHTTPGroup(r.Get("group"))
	return engineGroup(r.Get("group")), err
}

// httpWorkers describes a group's HTTP consumers. They do not join it, so only their leases show them.
type httpWorkers struct {
	Seen   bool // they have popped from one of its topics
	Leases int
}

func (w *httpWorkers) add(count *queentype.Count, g *queentype.GroupLag) {
	if count.HTTP[queentype.GroupQueue{Group: g.Group, Queue: g.Queue}] {
		w.Seen = true
		w.Leases += g.Leases
	}
}

// Describe returns the group's state for a page, given its state in Kafka's terms.
func (w httpWorkers) Describe(state string) string {
	switch {
	case !w.Seen || state != "" && state != "Empty":
		return state
	case w.Leases > 0:
		return "HTTP, working"
	}
	return "HTTP, no leases"
}

type groupRow struct {
	Name, State string
	Kinds       map[string]bool // it can differ between topics
	Members     *int            // nil unless the group's coordinator has listed them
	Topics      int
	Paused      int // topics
	Lag         int64
	Leases      int
	Workers     httpWorkers
	OldestAge   time.Duration
	CommittedAt time.Time
}

func (c *Console) listGroups(r *request) error {
	count, err := awaitCount(r, r.caller.Count)
	if err != nil {
		return err
	}
	count = cmp.Or(count, &queentype.Count{})
	groups := map[string]groupRow{}
	states, statesErr := r.caller.GroupStates(r.ctx)
	for name, state := range states {
		groups[name] = groupRow{State: state}
	}
	for _, g := range count.Groups {
		row := groups[g.Group]
		if row.Kinds == nil {
			row.Kinds = map[string]bool{}
		}
		row.Kinds[queentype.DescribeKind(g.Kind, g.KeyOrder)] = true
		row.Topics++
		if g.Paused {
			row.Paused++
		}
		row.Lag += g.Pending
		row.Leases += g.Leases
		row.OldestAge = max(row.OldestAge, pendingAge(g.OldestAt, g.OldestAge))
		row.Workers.add(count, &g)
		if g.CommittedAt.After(row.CommittedAt) {
			row.CommittedAt = g.CommittedAt
		}
		if row.State == "" && statesErr != nil {
			row.State = "Unknown"
		}
		groups[g.Group] = row
	}
	var rows []groupRow
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		row := groups[name]
		row.Name = groupName(name)
		if r.searched(groupLabel(name)) {
			rows = append(rows, row)
		}
	}
	if r.Get("sort") == "lag" {
		slices.SortStableFunc(rows, func(a, b groupRow) int { return cmp.Compare(b.Lag, a.Lag) })
	}
	shown := paginate(r, "page", rows)
	r.countMembers(shown.Rows, states)
	return r.render("groups", fields{"Groups": shown, "Problem": statesErr, "CountedAt": count.At, "Idle": c.idleGroups(r, nil)})
}

const (
	memberCountsWait   = 3 * time.Second
	memberCountsAtOnce = 4
)

// countMembers asks the coordinators for the members of the Kafka groups among rows. The page does without
// a count that fails or is late.
func (r *request) countMembers(rows []groupRow, states map[string]string) {
	ctx, cancel := context.WithTimeout(r.ctx, memberCountsWait)
	defer cancel()
	var requests errgroup.Group
	requests.SetLimit(memberCountsAtOnce)
	for i := range rows {
		row, group := &rows[i], engineGroup(rows[i].Name)
		switch state := states[group]; {
		case state == "", state == "Empty" && row.Workers.Seen: // HTTP consumers are not members
		case state == "Empty":
			row.Members = new(0)
		default:
			requests.Go(func() error {
				membership, err := r.caller.GroupMembership(ctx, group)
				if err == nil {
					row.Members = new(len(membership.Members))
				}
				return nil
			})
		}
	}
	_ = requests.Wait()
}

func (c *Console) topicGroups(r *request) error {
	topic, err := c.topic(r)
	if err != nil {
		return err
	}
	count, err := r.caller.CountQueue(r.ctx, topic.Name)
	if err != nil {
		return err
	}
	idle := c.idleGroups(r, func(g *store.IdleGroup) bool { return g.Queue == topic.Name })
	return r.render("topic_groups", fields{"Topic": topic, "Groups": paginate(r, "page", count.Groups), "Idle": idle})
}

func (c *Console) groupPage(r *request) error {
	group, err := r.group()
	if err != nil {
		return err
	}
	count, err := r.caller.Count(r.ctx)
	if err != nil {
		return err
	}
	topics := slices.DeleteFunc(slices.Clone(count.Groups), func(g queentype.GroupLag) bool { return g.Group != group })
	membership, membersErr := r.caller.GroupMembership(r.ctx, group)
	if membersErr != nil {
		membership = queentype.GroupMembership{State: "Unknown"}
	}
	if len(topics) == 0 && membership.Protocol == "" && membersErr == nil && r.Get("topic") == "" {
		return fmt.Errorf("%w: %q has no members, and no offsets that you may see", queentype.ErrUnknownGroup, groupName(group))
	}
	var workers httpWorkers
	for i := range topics {
		workers.add(count, &topics[i])
	}
	page := fields{
		"Membership": membership, "Members": paginate(r, "members", membership.Members), "Problem": membersErr, "Workers": workers,
		"Topics": paginate(r, "topics", topics), "Lag": totalLag(topics), "Named": group != "", "Partitions": nil, "Pause": pauseControl{},
		"Idle": c.idleGroups(r, func(g *store.IdleGroup) bool { return g.Group == group }),
	}
	if r.Get("topic") == "" && len(topics) > 0 {
		r.Set("topic", topics[0].Queue)
	}
	if r.Get("topic") != "" {
		page["Partitions"], err = c.groupPartitions(r, group, membership.Members)
		if err != nil {
			return err
		}
		page["Pause"] = r.groupPause(group, topics)
	}
	return r.render("group", page)
}

// groupPause describes the group in the request's topic. Its lag says whether it is paused, but may be
// older than the user's last action.
func (r *request) groupPause(group string, topics []queentype.GroupLag) pauseControl {
	topic := r.Get("topic")
	state := queentype.JobPage{Paused: slices.ContainsFunc(topics, func(g queentype.GroupLag) bool { return g.Queue == topic && g.Paused })}
	if r.caller.Can(admin.Consume, topic, group) {
		if current, err := r.groupDelivery(topic, group); err == nil {
			state = current
		} else if errors.Is(err, queentype.ErrUnknownGroup) {
			return pauseControl{}
		}
	}
	return r.PauseControl(topic, groupName(group), state.Paused, state.Kafka, "")
}

type partitionLagRow struct {
	queentype.PartitionLag
	Owner string // client id of the assigned member, or the number of members that share the partition
}

func (c *Console) groupPartitions(r *request, group string, members []queentype.GroupMember) (shown list[partitionLagRow], err error) {
	if err := r.caller.Require(admin.DescribeLag, r.Get("topic"), group); err != nil {
		return shown, err
	}
	topic, err := c.topic(r)
	if err != nil {
		return shown, err
	}
	pager, first, err := r.partitionPager(&topic)
	if err != nil {
		return shown, err
	}
	shown.Pager = pager
	positions, err := r.caller.GroupPositions(r.ctx, queentype.PositionsQuery{Group: group, Queue: topic.Name, From: first, Limit: pageSize, SkipWaiting: true})
	if err != nil {
		return shown, err
	}
	owners, counts := map[int]string{}, map[int32]int{}
	for _, m := range members {
		for _, number := range m.Assigned[topic.Name] {
			owners[int(number)] = cmp.Or(m.ClientID, m.ID)
			counts[number]++
			if counts[number] > 1 {
				owners[int(number)] = plural(counts[number], "member")
			}
		}
	}
	for _, p := range positions.Partitions {
		shown.Rows = append(shown.Rows, partitionLagRow{p, owners[p.Number]})
	}
	return shown, nil
}
