package console

import (
	"cmp"
	"context"
	"slices"
	"time"

	"queenmq/queen/admin"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/queentype"
)

const (
	healthTimeout = 5 * time.Second
	overviewRows  = 5 // in each table of groups
)

type clusterTotals struct {
	Topics, Partitions, Groups   int
	Messages, DeadLetters, Bytes int64
	Lagging                      []queentype.GroupLag
	FailingJobs                  int64
	Failing                      []queentype.FailingJobs
	MoreFailing                  int // groups that the user may see, beyond Failing
}

// overview is rendered during a database outage too, with the parts that are in memory.
func (c *Console) overview(r *request) error {
	if !r.SeesCluster() {
		return r.redirect(link("/topics"))
	}
	page := fields{"Charts": charts(c.history.view(time.Now())), "Cluster": c.engine.Cluster(), "Database": nil, "Totals": nil, "Problem": ""}
	page["Objects"], page["Idle"], page["Storage"] = c.engine.ObjectStore(), idleGroups{}, nil
	ctx, cancel := context.WithTimeout(r.ctx, healthTimeout)
	defer cancel()
	database, err := c.engine.DatabaseHealth(ctx)
	if err == nil {
		page["Database"] = database
		page["Storage"] = queentype.StorageSeen(database.Storage, func(queue string) bool { return r.caller.Can(admin.DescribeQueue, queue, "") })
		err = c.engine.Ready(ctx)
	}
	if err == nil {
		page["Totals"], err = awaitCount(r, r.totals)
	}
	if err != nil {
		_, page["Problem"] = r.explain(err)
	}
	page["Outbox"] = nil
	if backlog, err := c.engine.OutboxBacklog(ctx); err == nil {
		page["Outbox"] = backlog
	}
	if err == nil {
		page["Idle"] = c.idleGroups(r, nil)
	}
	return r.render("overview", page)
}

// SeesCluster reports whether the user may see figures about the whole cluster.
func (r *request) SeesCluster() bool { return r.caller.Can(admin.DescribeCluster, "", "") }

// PreferredBroker returns the broker that serves a topic's HTTP requests, or nil with a single broker.
func (r *request) PreferredBroker(topic string) *int32 {
	return cluster.Preferred(r.console.engine.Cluster(), topic)
}

func (r *request) totals(ctx context.Context) (*clusterTotals, error) {
	count, err := r.console.engine.Count(ctx)
	if err != nil {
		return nil, err
	}
	usage, err := r.console.engine.Usage(ctx)
	if err != nil {
		return nil, err
	}
	t := &clusterTotals{}
	for _, q := range count.Queues {
		if !queentype.IsInternalTopic(q.Queue) {
			t.Topics++
			t.Partitions += q.Partitions
		}
		t.Messages += q.Messages
	}
	for _, q := range usage.Queues {
		t.Bytes += q.SizeBytes
		t.DeadLetters += q.DeadLetters
	}
	for i, g := range count.Groups {
		if i == 0 || g.Group != count.Groups[i-1].Group {
			t.Groups++
		}
	}
	t.Lagging = slices.DeleteFunc(slices.Clone(count.Groups), func(g queentype.GroupLag) bool {
		return g.Pending == 0 || !r.caller.Can(admin.DescribeLag, g.Queue, g.Group)
	})
	slices.SortStableFunc(t.Lagging, func(a, b queentype.GroupLag) int { return cmp.Compare(b.Pending, a.Pending) })
	t.Lagging = t.Lagging[:min(len(t.Lagging), overviewRows)]
	r.addFailing(t, usage.Failing)
	return t, nil
}

// addFailing puts the groups with held or expired jobs first, because those need a person.
func (r *request) addFailing(t *clusterTotals, all []queentype.FailingJobs) {
	var visible []queentype.FailingJobs
	for _, f := range all {
		t.FailingJobs += f.Jobs
		if r.caller.Can(admin.DescribeLag, f.Queue, f.Group) {
			visible = append(visible, f)
		}
	}
	slices.SortStableFunc(visible, func(a, b queentype.FailingJobs) int { return first(a.Held+a.Expired > 0, b.Held+b.Expired > 0) })
	t.Failing = visible[:min(len(visible), overviewRows)]
	t.MoreFailing = len(visible) - len(t.Failing)
}
