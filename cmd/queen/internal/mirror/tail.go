package mirror

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"queenmq/cmd/queen/internal/kafkaread"
)

const (
	// tailsMax limits the partitions that are compared at once.
	tailsMax = 8
	// tailOffsets is the number of offsets that are compared first, and the factor by which it grows.
	tailOffsets = 16
)

// tail compares the end of a partition's copy with the source. Offsets alone do not show that the
// source's log is the one that was copied: it may have been created again, or truncated and regrown.
type tail struct {
	p      *partition
	doubts int
	at     kafkaread.Partition
	rules  rules

	source, queen kafkaread.Extent
	listFirst     bool // the extents may be out of date

	anchor kafkaread.Anchor // from before the comparison, if listFirst
}

// compareTails compares the partitions that need it, until ctx ends or Queen refuses the login.
func (m *Mirror) compareTails(ctx context.Context) error {
	running, ctx := errgroup.WithContext(ctx)
	running.SetLimit(tailsMax)
	for {
		var tails []*tail
		if err := m.await(ctx, func() bool { tails = m.claimTails(time.Now()); return len(tails) > 0 }); err != nil {
			return cmp.Or(running.Wait(), err)
		}
		for _, t := range tails {
			running.Go(func() error {
				if err := m.compareTail(ctx, t); fatal(err) {
					return err
				}
				return nil
			})
		}
	}
}

// compareTailsOnce compares the partitions that need it now, and returns the first passing error.
func (m *Mirror) compareTailsOnce(ctx context.Context) error {
	var tails []*tail
	m.view(func() { tails = m.claimTails(time.Now().Add(backoffMax)) })
	var running errgroup.Group
	running.SetLimit(tailsMax)
	for _, t := range tails {
		running.Go(func() error { return m.compareTail(ctx, t) })
	}
	return running.Wait()
}

// claimTails takes the partitions that wait for a comparison. The caller holds the lock.
func (m *Mirror) claimTails(now time.Time) (tails []*tail) {
	for _, t := range m.ordered {
		for _, p := range t.partitions {
			if t.copying() && p.needsComparison(now) {
				p.comparing = true
				tails = append(tails, &tail{
					p: p, doubts: p.doubts, at: p.at, rules: t.rules, listFirst: !p.identified() || p.comparisonFailed,
					source: p.source, queen: kafkaread.Extent{Start: p.stored.LogStart, End: p.stored.End},
				})
			}
		}
	}
	return tails
}

// compareTail runs a comparison and applies its result. It returns a passing error.
func (m *Mirror) compareTail(ctx context.Context, t *tail) error {
	failovers := m.failovers.Load()
	conflict, err := t.run(ctx, &kafkaLog{onSource, m.cfg.Source, t.at}, copiedLog{m.queen(), t.at})
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	switch {
	case kafkaread.Denied(err):
		conflict, err = denied("Read"), nil
	case notServed(err):
		conflict, err = errOlderQueen, nil
	case retriable(err):
		m.failovers.CompareAndSwap(failovers, failovers+1)
	}
	if err != nil {
		err = partitionError(t.at, err)
	}
	m.update(func() {
		p, now := t.p, time.Now()
		p.comparing, p.comparisonFailed = false, err != nil
		if !p.topic.copying() {
			return
		}
		p.notBefore = now.Add(m.notices.outcome(now, tailOutage, err))
		switch {
		case err != nil || p.doubts != t.doubts:
		case conflict != nil:
			m.stop(p.topic, conflict)
		default:
			m.halt(p, p.trust(t.source.Start, t.anchor))
		}
	})
	return err
}

// run looks for the newest record that both sides hold. It is the same log if that record is equal,
// and if compaction explains each later record that one side lacks.
func (t *tail) run(ctx context.Context, source *kafkaLog, queen copiedLog) (conflict, err error) {
	if t.listFirst {
		if err := t.list(ctx, source, queen); err != nil {
			return nil, err
		}
	}
	both := pair{source: cursor{side: onSource, partitionLog: source}, queen: cursor{side: onQueen, partitionLog: queen}, compared: new(atomic.Int64)}
	start, end := max(t.source.Start, t.queen.Start), t.queen.End
	for offsets, from := int64(tailOffsets), end; from > start; offsets = min(offsets, end/tailOffsets+1) * tailOffsets {
		from = max(start, end-offsets)
		for next := from; next >= 0; {
			c := newComparison(t.rules, time.Now())
			c.tail = true
			d, _, err := both.compare(ctx, c, next, end)
			if d != nil && !t.rules.compacted {
				// Only compaction leaves an offset without any record, so the policy was once another.
				var found kafkaread.Anchor
				found, err = source.firstAnchor(ctx, d.Offset, d.Offset+1)
				t.rules.compacted = !found.At(d.Offset)
			}
			switch {
			case err != nil:
				return nil, err
			case t.rules != c.rules:
				continue
			case d != nil && d.deleted:
				return keyDeleted(t.at, d.Offset), nil
			case d != nil:
				return otherRecords(t.at, d), nil
			case c.equal > 0 && c.resume < 0:
				return nil, nil
			}
			next = c.resume
		}
	}
	if t.source.Start < t.queen.Start && t.at.TopicID == (kafkaread.TopicID{}) {
		return otherRecords(t.at, &Difference{Offset: t.source.Start, Problem: fmt.Sprintf("the source's log starts here, and the copy at %d", t.queen.Start)}), nil
	}
	return nil, nil
}

// list reads the extents of both sides, and an anchor.
func (t *tail) list(ctx context.Context, source *kafkaLog, queen copiedLog) (err error) {
	t.source, err = source.extent(ctx)
	if err != nil {
		return err
	}
	now, err := queen.extent(ctx)
	if err != nil {
		return err
	}
	t.queen.Start, t.queen.End = now.Start, min(now.End, t.queen.End)
	t.anchor, err = source.firstAnchor(ctx, max(t.source.Start, t.queen.End-1), t.source.Stable)
	return err
}

// confirm marks the tasks whose batches may belong to another log than the copy. Without a topic id
// and a leader epoch, only a record that the source still holds after the fetch rules that out.
func (m *Mirror) confirm(ctx context.Context, tasks []*task) {
	var unsure []*task
	var partitions []kafkaread.Partition
	var anchors []kafkaread.Anchor
	for _, t := range tasks {
		if !t.identified && len(t.batches.Bytes) > 0 && max(0, t.source.Start) < t.from.Offset {
			unsure, partitions, anchors = append(unsure, t), append(partitions, t.from.Partition), append(anchors, t.anchor)
		}
	}
	for i, held := range m.cfg.Source.Holds(ctx, partitions, anchors, fetchBytesMax) {
		unsure[i].unconfirmed = !held
	}
}
