package httpapi

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"queenmq/queen/admin"
	"queenmq/queen/api"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// overview serves GET /api/v1/resources/overview and /api/v1/status. It returns cluster-wide totals
// from the database. If counting is slow, it returns the previous count, and the Age header says
// how old that is.
func (s *Server) overview(x *exchange) (response, error) {
	ctx, cancel := x.context()
	defer cancel()
	all, err := s.engine.AllQueues(ctx)
	if err != nil {
		return response{}, err
	}
	c, err := s.engine.Count(ctx)
	if err != nil {
		return response{}, err
	}
	groups := make(map[string]bool)
	for i := range c.Groups {
		groups[c.Groups[i].Group] = true
	}
	o := api.Overview{
		Namespaces: len(labels(all, namespaceOf)), Tasks: len(labels(all, taskOf)), ConsumerGroups: len(groups),
		ServerVersion: s.cfg.Version, UptimeSeconds: seconds(time.Since(s.started)),
	}
	for i := range c.Groups {
		if c.Groups[i].Paused {
			o.PausedGroups++
		}
	}
	for _, q := range c.Queues {
		if !queentype.IsInternalTopic(q.Queue) {
			o.Queues++
			o.Partitions += int64(q.Partitions)
		}
		o.TotalMessages += q.Messages
		o.PendingMessages += q.Pending
	}
	return okJSONAt(c.At, s.withReports(ctx, x, o)), nil
}

// jobCountWait limits how long the overview waits for a new count of failing jobs.
const jobCountWait = time.Second

type overviewResponse struct {
	api.Overview
	FailingJobs int64 `json:"failingJobs,omitempty"`
	HeldJobs    int64 `json:"heldJobs,omitempty"`
	DeadLetters int64 `json:"deadLetters,omitempty"`

	IdleGroups []idleGroup       `json:"idleGroups,omitempty"`
	Storage    *store.StorageUse `json:"storage,omitempty"`
	// KeyDisagreements names the topics whose writers disagree on the partition of a key.
	KeyDisagreements []string      `json:"keyDisagreements,omitempty"`
	WaitingSinks     []waitingSink `json:"waitingSinks,omitempty"`
}

// idleGroupsListed limits the idle groups of an overview.
const idleGroupsListed = 20

type idleGroup struct {
	Queue   string `json:"queue"`
	Group   string `json:"consumerGroup"`
	Kept    int64  `json:"kept"`
	Warning string `json:"warning"`
}

// withReports adds the latest use of storage, the counts of failing jobs and dead letters, the waiting sinks and the idle groups, if there are any.
func (s *Server) withReports(ctx context.Context, x *exchange, o api.Overview) overviewResponse {
	ctx, cancel := context.WithTimeout(ctx, jobCountWait)
	defer cancel()
	disagreements := s.engine.KeyDisagreements(ctx, 0)
	sinks := x.caller.WaitingSinks(ctx, "")
	health, _ := s.engine.DatabaseHealth(ctx)
	out := overviewResponse{Overview: o, Storage: queentype.StorageSeen(health.Storage, func(queue string) bool {
		return x.caller.Can(admin.DescribeQueue, queue, "")
	})}
	out.WaitingSinks = convert(sinks, apiWaitingSink)
	for _, d := range disagreements {
		if x.caller.Can(admin.DescribeQueue, d.Queue, "") {
			out.KeyDisagreements = append(out.KeyDisagreements, d.Queue)
		}
	}
	if usage, _ := s.engine.Usage(ctx); usage != nil { // an error comes with the previous report
		for _, f := range usage.Failing {
			out.FailingJobs += f.Jobs
			out.HeldJobs += f.Held
		}
		for i := range usage.Queues {
			out.DeadLetters += usage.Queues[i].DeadLetters
		}
	}
	idle, _ := x.caller.IdleGroups(ctx) // a slow search continues for the next request
	for _, g := range idle[:min(len(idle), idleGroupsListed)] {
		out.IdleGroups = append(out.IdleGroups, idleGroup{g.Queue, groupName(g.Group), g.Kept, g.Advice.String()})
	}
	return out
}

func namespaceOf(o *queentype.QueueOptions) api.Label { return api.Label{Namespace: o.Namespace} }
func taskOf(o *queentype.QueueOptions) api.Label      { return api.Label{Task: o.Task} }

func labelName(l *api.Label) string { return cmp.Or(l.Namespace, l.Task) }

// labels counts the queues and partitions of each namespace or each task, in name order.
func labels(all []queentype.Queue, of func(*queentype.QueueOptions) api.Label) []api.Label {
	found := make(map[string]api.Label)
	for i := range all {
		l := of(&all[i].Options)
		if name := labelName(&l); name != "" {
			l.Queues = found[name].Queues + 1
			l.Partitions = found[name].Partitions + int64(all[i].Partitions-all[i].FreeNumbers)
			found[name] = l
		}
	}
	return convert(slices.Sorted(maps.Keys(found)), func(name *string) api.Label { return found[*name] })
}

// namespaces serves GET /api/v1/resources/namespaces?search=&limit=&offset=, in name order.
func (s *Server) namespaces(x *exchange) (response, error) {
	found, total, err := x.labelPage(namespaceOf)
	return okJSON(api.LabelList{Namespaces: found, Total: total}), err
}

// tasks serves GET /api/v1/resources/tasks?search=&limit=&offset=, in name order.
func (s *Server) tasks(x *exchange) (response, error) {
	found, total, err := x.labelPage(taskOf)
	return okJSON(api.LabelList{Tasks: found, Total: total}), err
}

func (x *exchange) labelPage(of func(*queentype.QueueOptions) api.Label) (found []api.Label, total int, err error) {
	page, err := readPage(x.req.URL.RawQuery, "search")
	if err != nil {
		return nil, 0, err
	}
	ctx, cancel := x.context()
	defer cancel()
	all, err := x.caller.AllQueues(ctx)
	if err != nil {
		return nil, 0, err
	}
	found = append([]api.Label{}, pageOf(&page, labels(all, of), labelName)...)
	return found, page.total, nil
}

// queueTotals serves GET /api/v1/status/queues?search=&limit=&offset=, in name order.
func (s *Server) queueTotals(x *exchange) (response, error) {
	page, err := readPage(x.req.URL.RawQuery, "search")
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	c, err := x.caller.Count(ctx)
	if err != nil {
		return response{}, err
	}
	totals := pageOf(&page, c.Queues, func(t *queentype.QueueTotals) string { return t.Queue })
	return okJSONAt(c.At, api.QueueTotalsList{Queues: convert(totals, apiTotals), Total: page.total}), nil
}

func apiTotals(t *queentype.QueueTotals) api.QueueTotals {
	return api.QueueTotals{Name: t.Queue, Partitions: t.Partitions, ConsumerGroups: t.Groups, TotalMessages: t.Messages, PendingMessages: t.Pending}
}

// queueStatus serves GET /api/v1/status/queues/{queue}?search=&limit=&offset=. It returns the
// queue's totals and a page of its groups. "consumerGroups" is the total number of groups.
func (s *Server) queueStatus(x *exchange) (response, error) {
	page, err := readPage(x.req.URL.RawQuery, "search")
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	c, err := x.caller.CountQueue(ctx, x.names.queue)
	if err != nil {
		return response{}, err
	}
	groups := page.groups(c.Groups)
	preferred := cluster.Preferred(s.engine.Cluster(), x.names.queue)
	return okJSONAt(c.At, api.QueueStatus{QueueTotals: apiTotals(&c.Queues[0]), Groups: groups, PreferredBroker: preferred}), nil
}

// refresh serves POST /api/v1/stats/refresh. It does nothing, because statistics are computed on
// demand.
func (s *Server) refresh(x *exchange) (response, error) {
	if err := x.noMembers(); err != nil {
		return response{}, err
	}
	return okJSON(api.Success{Success: true}), nil
}
