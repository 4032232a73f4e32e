package console

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Limits of the summary on a topic's main page.
const (
	summaryWait   = time.Second // the page asks again for a summary that takes longer
	groupsChecked = 10
	groupsShown   = 3
	failingShown  = 3
)

const unknownCount = "–"

// jobCounts holds a group's jobs by state, as text.
type jobCounts struct {
	Topic, Group                           string // the group as pages name it
	Paused, Kafka                          bool
	Waiting, Running, Retrying, Held, Dead string
	Failing                                []jobRow // only in a summary

	retrying, held queentype.JobPage // their first pages
}

func newJobCounts(topic, group string, retrying, held queentype.JobPage) *jobCounts {
	return &jobCounts{
		Topic: topic, Group: groupName(group), Paused: retrying.Paused, Kafka: retrying.Kafka, retrying: retrying, held: held,
		Waiting: unknownCount, Running: unknownCount, Retrying: formatJobTotal(retrying), Held: formatJobTotal(held), Dead: unknownCount,
	}
}

func formatJobTotal(page queentype.JobPage) string {
	if page.TotalCapped {
		return formatNumber(page.Total) + "+"
	}
	return formatNumber(page.Total)
}

// setRunning also derives the waiting jobs from the lag, unless count is nil.
func (n *jobCounts) setRunning(running queentype.JobPage, count *queentype.Count) {
	n.Running = formatJobTotal(running)
	lag, known := lagOf(count, engineGroup(n.Group))
	if !known {
		return
	}
	n.Waiting = formatNumber(max(lag-int64(running.Total+n.retrying.Total+n.held.Total), 0))
	if running.TotalCapped || n.retrying.TotalCapped || n.held.TotalCapped {
		n.Waiting = "≤ " + n.Waiting
	}
}

// lagOf finds a group in the count of one topic. Without groups, all messages wait for the default group.
func lagOf(count *queentype.Count, group string) (lag int64, known bool) {
	if count == nil {
		return 0, false
	}
	if i := slices.IndexFunc(count.Groups, func(g queentype.GroupLag) bool { return g.Group == group }); i >= 0 {
		return count.Groups[i].Pending, true
	}
	if group == "" && len(count.Groups) == 0 && len(count.Queues) == 1 {
		return count.Queues[0].Messages, true
	}
	return 0, false
}

// countDead reads all of the group's dead letters, so it comes last and may run out of time.
func (r *request) countDead(ctx context.Context, n *jobCounts, filter queentype.Filter) error {
	_, total, err := r.caller.DeadLetters(ctx, queentype.DeadQuery{Queue: n.Topic, Filter: filter, Group: new(engineGroup(n.Group)), Limit: 1})
	if err == nil {
		n.Dead = formatNumber(total)
	}
	return err
}

// first orders true before false.
func first(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// mayBeKafka reports whether only the engine can tell a group from a Kafka consumer group.
func mayBeKafka(g queentype.GroupLag) bool {
	return g.Group != "" && g.Kind != store.GroupUnordered && g.Kind != store.GroupShare
}

// jobGroups returns the groups whose jobs the user may see: the default group, then the unordered and
// share groups, then the others, each by name.
func (r *request) jobGroups(count *queentype.Count) []queentype.GroupLag {
	if count == nil {
		return nil
	}
	groups := slices.DeleteFunc(slices.Clone(count.Groups), func(g queentype.GroupLag) bool { return !r.caller.Can(admin.Consume, g.Queue, g.Group) })
	slices.SortStableFunc(groups, func(a, b queentype.GroupLag) int { return first(!mayBeKafka(a), !mayBeKafka(b)) })
	return groups
}

// jobSummary shows on a topic's main page whether its jobs need attention.
type jobSummary struct {
	Topic      string
	Groups     []*jobCounts
	Others     int // groups that are not shown
	AlsoPaused int // among them
	Counting   bool
	Problem    string
}

// summarizeJobs returns what it could count in time. It leaves out Kafka consumer groups, so the summary
// of a plain topic is empty.
func (r *request) summarizeJobs(topic string, wait time.Duration) *jobSummary {
	ctx, cancel := context.WithTimeout(r.ctx, wait)
	defer cancel()
	s := &jobSummary{Topic: topic}
	err := r.fillSummary(ctx, s)
	s.Counting = err != nil && ctx.Err() != nil
	if err != nil && !s.Counting {
		_, s.Problem = r.explain(err)
	}
	return s
}

func (r *request) fillSummary(ctx context.Context, s *jobSummary) error {
	count, err := r.caller.CountQueue(ctx, s.Topic)
	if err != nil {
		return err
	}
	s.Groups, err = r.checkGroups(ctx, r.jobGroups(count))
	s.Groups = s.Groups[:min(len(s.Groups), groupsShown)]
	for _, g := range count.Groups {
		if !slices.ContainsFunc(s.Groups, func(n *jobCounts) bool { return n.Group == groupName(g.Group) }) {
			s.Others++
			if g.Paused {
				s.AlsoPaused++
			}
		}
	}
	room := failingShown
	for _, n := range s.Groups {
		failing := slices.Concat(n.held.Jobs, n.retrying.Jobs)
		n.Failing = r.jobRows(failing[:min(len(failing), room)], "back", backToTopic)
		room -= len(n.Failing)
	}
	if err != nil {
		return err
	}
	for _, n := range s.Groups {
		running, err := r.caller.Jobs(ctx, queentype.JobQuery{Queue: s.Topic, Group: engineGroup(n.Group), State: queentype.JobRunning, Limit: 1})
		if err != nil {
			return err
		}
		n.setRunning(running, count)
	}
	for _, n := range s.Groups {
		if err := r.countDead(ctx, n, queentype.Filter{}); err != nil {
			return err
		}
	}
	return nil
}

// checkGroups lists the held and retrying jobs of a few groups, preferably of those with lag. Its result starts
// with the groups that have some, followed by the paused ones. After an error it is incomplete.
func (r *request) checkGroups(ctx context.Context, groups []queentype.GroupLag) (found []*jobCounts, failure error) {
	slices.SortStableFunc(groups, func(a, b queentype.GroupLag) int {
		return cmp.Or(first(!mayBeKafka(a), !mayBeKafka(b)), first(a.Pending > 0, b.Pending > 0))
	})
	for _, g := range groups[:min(len(groups), groupsChecked)] {
		page, err := r.caller.Jobs(ctx, queentype.JobQuery{Queue: g.Queue, Group: g.Group, State: queentype.JobRetrying, Limit: failingShown})
		var held queentype.JobPage
		if err == nil {
			held, err = r.caller.Jobs(ctx, queentype.JobQuery{Queue: g.Queue, Group: g.Group, State: queentype.JobHeld, Limit: failingShown})
		}
		if errors.Is(err, queentype.ErrUnknownGroup) { // deleted since it was counted
			continue
		}
		if err != nil {
			failure = err
			break
		}
		if !page.Kafka || page.Paused || page.Total+held.Total > 0 {
			found = append(found, newJobCounts(g.Queue, g.Group, page, held))
		}
	}
	slices.SortStableFunc(found, func(a, b *jobCounts) int {
		return cmp.Or(first(a.held.Total > 0, b.held.Total > 0), first(a.retrying.Total > 0, b.retrying.Total > 0), first(a.Paused, b.Paused))
	})
	return found, failure
}

// jobSummaryPage serves the summary alone, so that waiting for it does not repeat a search of messages.
func (c *Console) jobSummaryPage(r *request) error {
	topic, err := c.topic(r)
	if err != nil {
		return err
	}
	return r.render("job_summary", fields{"Topic": topic, "Jobs": r.summarizeJobs(topic.Name, c.countWait)})
}

// countWait limits how long a page waits for counts. Counting continues, and a refresh of the page shows the result.
const countWait = 5 * time.Second

// awaitCount returns the result of count, or nil and no error if that takes too long.
func awaitCount[T any](r *request, count func(context.Context) (*T, error)) (*T, error) {
	ctx, cancel := context.WithTimeout(r.ctx, r.console.countWait)
	defer cancel()
	result, err := count(ctx)
	if ctx.Err() != nil && r.ctx.Err() == nil {
		return result, nil
	}
	return result, err
}
