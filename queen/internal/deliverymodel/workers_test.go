//go:build long

package deliverymodel_test

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"queenmq/queen"
	"queenmq/queen/queentype"
)

const offsetReset = "share.auto.offset.reset"

func TestWorkersFollowTheModel(t *testing.T) {
	t.Parallel()
	c := openCluster(t, func(*queen.Config) {}, func(*queen.Config) {})
	rapid.Check(t, func(t *rapid.T) {
		s := c.newSequence(t, []kind{ordered, unordered, share})
		defer s.cleanUp()
		s.drawChoices(t)
		s.withWorkers, s.withControl, s.withKafkaGroup, s.withConversions = true, true, s.chance(60), s.chance(30)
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
	workers := pick(s, []string{}, []string{}, []string{s.groupName}, s.groupNames[:2])
	if s.withKafkaGroup && s.chance(40) {
		workers = append(slices.Clone(workers), s.kafkaGroupName())
	}
	if q := s.queues[s.queueName]; q != nil && !slices.ContainsFunc(q.options.WorkerGroups, isKafkaGroup) && slices.ContainsFunc(workers, isKafkaGroup) {
		q.kafka.becomeWorker(q)
	}
	s.setOptions(queentype.OptionsPatch{
		Merge: true, Order: s.orderFor(s.chance(70)), MaxDeliveries: new(pick(s, 0, 25, 25)), DeleteCompleted: new(s.chance(85)),
		WorkerGroups: &workers, RetentionGroups: new(pick(s, []string{}, []string{}, s.groupNames[2:])),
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
		change := queentype.GroupConfigChange{Delete: []string{offsetReset}}
		if reset != "" {
			change = queentype.GroupConfigChange{Set: map[string]string{offsetReset: reset}}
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
	o := &q.options
	if reset := s.shareResets[s.groupName]; reset == "earliest" || reset == "" && (len(o.WorkerGroups) > 0 || o.Order != queentype.OrderPartition || o.MaxDeliveries > 0 && !o.DefaultDeliveries) {
		return 0
	}
	return s.now
}

// awaitsWorker reports whether a group in workerGroups has yet to start.
func (q *queue) awaitsWorker() bool {
	return slices.ContainsFunc(q.options.WorkerGroups, func(name string) bool { return q.groups[name] == nil })
}

// deletableTo returns the offset below which retention may delete. The workers must have run every message below it, and the
// listed groups and all that have read the queue must have passed them.
func (q *queue) deletableTo(p *partition) int64 { return q.firstNeeded(p, p.start) }

// firstNeeded is deletableTo for the messages from an offset on. A result below that offset means that none may be deleted.
func (q *queue) firstNeeded(p *partition, from int64) int64 {
	o := &q.options
	if !o.DeleteCompleted && len(o.RetentionGroups) == 0 {
		return p.start
	}
	workers, others, to := o.WorkerGroups, o.RetentionGroups, int64(len(p.log))
	if len(workers) == 0 {
		workers = []string{""}
	}
	others = slices.AppendSeq(slices.Clone(others), maps.Keys(q.groups))
	if q.kafka != nil { // also where it has no offset
		to = max(p.start, q.kafkaOffset(p))
	}
	for _, name := range slices.Concat(workers, others) {
		if isKafkaGroup(name) {
			if q.kafka == nil || q.kafka.starts[p] > p.start {
				return p.start
			}
			to = min(to, max(p.start, q.kafkaOffset(p)))
			continue
		}
		g := q.groups[name]
		if g == nil || slices.Contains(workers, name) && q.progressIn(g, p).started > p.start {
			return p.start
		}
		for _, offset := range q.progressIn(g, p).unfinished() {
			if offset >= from {
				to = min(to, offset)
			}
		}
	}
	return to
}

// skippedBy counts the unfinished jobs that a seek to target passes. Replays are dead letters again afterwards.
func (pr *progress) skippedBy(target int64) (n int64) {
	for _, offset := range pr.unfinished() {
		if offset < target {
			n++
		}
	}
	return n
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
