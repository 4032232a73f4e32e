package deliverymodel_test

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"queenmq/queen"
)

const offsetReset = "share.auto.offset.reset"

//tier:gate
func TestWorkersFollowTheModel(t *testing.T) {
	t.Parallel()
	c := openCluster(t, func(*queen.Config) {}, func(*queen.Config) {})
	rapid.Check(t, func(t *rapid.T) {
		s := c.newSequence(t, []kind{ordered, unordered, share})
		defer s.cleanUp()
		s.drawChoices(t)
		s.withWorkers, s.withControl, s.withKafkaGroup, s.withConversions = true, true, s.chance(40), s.chance(30)
		s.run((*sequence).nameWorkers)
		s.runDelivery()
	})
}

// workerOperations let groups of every kind start beside a backlog, and then let retention decide.
var workerOperations = []operation[*sequence]{
	{6, (*sequence).push},
	{6, (*sequence).startGroup},
	{4, (*sequence).drainAndRetain},
	{2, (*sequence).nameWorkers},
	{2, (*sequence).seek},
}

// nameWorkers makes the queue a job queue that deletes completed jobs, with or without workerGroups.
func (s *sequence) nameWorkers() {
	s.setOptions(queen.OptionsPatch{
		Merge: true, Unordered: new(s.chance(70)), MaxDeliveries: new(pick(s, 0, 25, 25)), DeleteCompleted: new(s.chance(85)),
		WorkerGroups:    new(pick(s, []string{}, []string{}, []string{s.groupName}, s.groupNames[:2])),
		RetentionGroups: new(pick(s, []string{}, []string{}, s.groupNames[2:])),
	})
}

// startGroup starts a group, or starts it again, by a seek, a pop or a share fetch.
func (s *sequence) startGroup() {
	s.groupName = pick(s, s.groupNames...)
	if s.chance(50) {
		s.run((*sequence).deleteGroup)
	}
	if s.groupName != "" {
		reset := pick(s, "", "", "latest", "earliest")
		change := queen.GroupConfigChange{Delete: []string{offsetReset}}
		if reset != "" {
			change = queen.GroupConfigChange{Set: map[string]string{offsetReset: reset}}
		}
		s.logf("group %q has %s=%s", s.groupName, offsetReset, reset)
		s.must(s.broker.AlterGroupConfigs(s.ctx, s.groupName, change))
		s.shareResets[s.groupName] = reset
	}
	for range pick(s, 0, 0, 0, 0, 1, 2) {
		s.run((*sequence).seek)
	}
	s.run((*sequence).popAny)
	s.retain()
}

func (s *sequence) drainAndRetain() {
	s.drain()
	s.retain()
}

// shareStart returns the step after which a new share group gets the messages of a queue.
func (s *sequence) shareStart(q *queue) int {
	if reset := s.shareResets[s.groupName]; reset == "earliest" || reset == "" && q.isJobQueue() {
		return 0
	}
	return s.now
}

func (q *queue) isJobQueue() bool {
	return len(q.options.WorkerGroups) > 0 || q.options.Unordered || q.options.MaxDeliveries > 0
}

// awaitsWorker reports whether a group in workerGroups has yet to start.
func (q *queue) awaitsWorker() bool {
	return slices.ContainsFunc(q.options.WorkerGroups, func(name string) bool { return q.groups[name] == nil })
}

// workers returns the groups for which a job queue keeps its jobs.
func (q *queue) workers() []string {
	o := &q.options
	if len(o.WorkerGroups) > 0 || !q.isJobQueue() {
		return o.WorkerGroups
	}
	started := slices.DeleteFunc(slices.Sorted(maps.Keys(q.groups)), func(name string) bool { return q.groups[name].onlyMoved })
	chosen := slices.DeleteFunc(slices.Clone(started), func(name string) bool { return !slices.Contains(o.RetentionGroups, name) })
	switch {
	case len(chosen) > 0 && !o.DeleteCompleted:
		return chosen
	case len(started) > 0:
		return started
	}
	return []string{""}
}

// keptForWorkers reports whether a partition's oldest job lies before the start of a named worker, or of all guessed ones.
// With deleteCompleted alone, all groups count.
func (q *queue) keptForWorkers(p *partition) bool {
	workers, late := q.workers(), 0
	if !q.isJobQueue() && q.options.DeleteCompleted && q.kafka.offset(p) < 0 {
		workers = slices.Collect(maps.Keys(q.groups))
	}
	for _, name := range workers {
		if g := q.groups[name]; g != nil && q.progressIn(g, p).started > p.start {
			late++
		}
	}
	return late > 0 && (late == len(workers) || len(q.options.WorkerGroups) > 0)
}

// skipped reports whether a group has passed a stored job without running it.
func (pr *progress) skipped(offset int64) bool {
	return offset >= pr.p.start && (offset < pr.started || slices.Contains(pr.passed, offset))
}

// movedTo returns the state that a seek leaves. It sets the start of a group that has not consumed.
func (pr *progress) movedTo(target int64, consumed bool) *progress {
	moved := &progress{q: pr.q, g: pr.g, p: pr.p, from: target, started: target, consumed: consumed, records: map[int64]*record{}}
	if consumed {
		moved.started = min(pr.started, target)
		moved.passed = slices.DeleteFunc(slices.Concat(pr.passed, pr.unfinished()), func(o int64) bool { return o >= target })
	}
	return moved
}
