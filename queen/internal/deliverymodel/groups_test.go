//go:build long

package deliverymodel_test

import (
	"maps"
	"slices"
	"time"

	"queenmq/queen/queentype"
)

// discard ends the leases and replays of states that a seek or a deletion replaces.
func (s *sequence) discard(states ...*progress) {
	for _, pr := range states {
		pr.cancelReplays(int64(len(pr.p.log)))
	}
	for _, l := range s.leases {
		if slices.Contains(states, l.progress) {
			l.live, l.open, l.canceled = false, nil, nil
		}
	}
}

// defaultKind returns the kind of a new group that names none.
func (q *queue) defaultKind() kind {
	if q.options.Order != queentype.OrderPartition {
		return unordered
	}
	return ordered
}

func (s *sequence) seek() { s.seekTo(pick(s, "start", "start", "end", "end", "offset")) }

func (s *sequence) seekTo(target string) {
	q := s.queues[s.queueName]
	if q == nil {
		return
	}
	partitions, name := sorted(q.partitions), ""
	to := queentype.SeekTo{Start: target == "start", End: target != "start"}
	if len(partitions) > 0 && (target == "offset" || s.chance(20)) {
		p := pick(s, partitions...)
		partitions, name = []*partition{p}, p.name
		if target == "offset" {
			to = queentype.SeekTo{Offset: new(p.start + s.rand.Int64N(int64(len(p.log))-p.start+1))}
		}
	}
	if s.chance(10) {
		_, err := s.broker.Seek(s.ctx, s.groupName, q.name, name, queentype.SeekTo{Time: time.Now().Add(time.Hour)})
		s.wantError(err, queentype.ErrInvalidRequest)
	}
	if s.chance(10) { // later steps would notice a move
		to.DryRun = true
		_, err := s.broker.Seek(s.ctx, s.groupName, q.name, name, to)
		s.must(err)
		return
	}
	got, err := s.broker.Seek(s.ctx, s.groupName, q.name, name, to)
	s.logf("seek group %q in %s/%s to the %s: %v %v", s.groupName, q.name, name, target, got, err)
	if q.groups[s.groupName] == nil && s.shareGroups[s.groupName] {
		s.wantError(err, queentype.ErrGroupType)
		return
	}
	s.must(err)
	if q.groups[s.groupName] == nil {
		s.subscribe(q, s.groupName, q.defaultKind(), 0)
		q.groups[s.groupName].unused = true
	}
	if len(got) != len(partitions) {
		s.t.Fatalf("the seek moved %d partitions, want %d", len(got), len(partitions))
	}
	g := q.groups[s.groupName]
	consumed := slices.ContainsFunc(q.progressOf(g), func(pr *progress) bool { return pr.consumed })
	for _, moved := range got {
		p := q.partitions[moved.Partition]
		want := map[string]*int64{"start": &p.start, "end": new(int64(len(p.log))), "offset": to.Offset}[target]
		if moved.Offset != *want {
			s.t.Fatalf("the seek returned offset %d in %s, want %d", moved.Offset, p.name, *want)
		}
		skipped, gone := q.progressIn(g, p).skippedBy(*want), target == "start" && p.start > 0 && p.start == int64(len(p.log))
		if s.withWorkers && moved.Skipped != skipped || moved.Gone != gone {
			s.t.Fatalf("the seek returned %+v, want %d skipped and gone %t", moved, skipped, gone)
		}
		s.discard(q.progressIn(g, p))
		s.restartRuns(q.progressIn(g, p), *want)
		runsAgain := func(at place, _ string) bool { return at.p == p && at.offset >= *want }
		maps.DeleteFunc(g.outcomes, runsAgain)
		maps.DeleteFunc(g.results, runsAgain)
		g.progress[p] = q.progressIn(g, p).movedTo(*want, consumed)
	}
}

// deleteGroup deletes the group in one queue or in all, and often uses its name again at once.
func (s *sequence) deleteGroup() {
	d := queentype.GroupDeletion{Group: s.groupName, Force: s.chance(50)}
	queues := sorted(s.queues)
	if q := s.queues[s.queueName]; q != nil && s.chance(60) {
		d.Queue, queues = q.name, []*queue{q}
	}
	queues = slices.DeleteFunc(queues, func(q *queue) bool { return q.groups[d.Group] == nil })
	if len(queues) == 0 {
		return
	}
	var states []*progress
	for _, q := range queues {
		states = append(states, q.progressOf(q.groups[d.Group])...)
	}
	err := s.broker.DeleteGroupOffsets(s.ctx, d)
	s.logf("delete group %q in %q, force %t: %v", d.Group, d.Queue, d.Force, err)
	if !d.Force && slices.ContainsFunc(states, (*progress).leased) {
		s.wantError(err, queentype.ErrGroupNotEmpty)
		return
	}
	if !d.Force && d.Queue == "" && err != nil { // a lease in a deleted queue counts until that is swept
		s.wantError(err, queentype.ErrGroupNotEmpty)
		return
	}
	s.must(err)
	s.discard(states...)
	for _, pr := range states {
		s.restartRuns(pr, 0)
	}
	for _, q := range queues {
		delete(q.groups, d.Group)
		q.deletedAt[d.Group] = s.now
	}
	maps.DeleteFunc(s.waitingSince, func(k selection, _ int) bool {
		return k.group == d.Group && (d.Queue == "" || k.queue == d.Queue)
	})
	if d.Queue == "" {
		delete(s.shareGroups, d.Group)
	}
	if s.chance(60) {
		s.run((*sequence).popAny)
	}
}
