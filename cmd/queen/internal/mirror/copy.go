package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/queen/api"
)

const (
	copiers = 4
	// fetchBytesMax limits a fetch, except that its first batch may have any size.
	fetchBytesMax = 4 << 20
	// shareBytesMin is the least that a partition may contribute to a fetch: Kafka's default batch limit.
	shareBytesMin = 1<<20 + 12
	// bytesPerOffsetGuess sizes a partition's first fetch.
	bytesPerOffsetGuess = 256
	// importItemsMax is Queen's limit, and importItemBytes more than the JSON of an item takes.
	importItemsMax  = 1000
	importItemBytes = 640
)

// task is the work of one copier on one partition.
type task struct {
	p          *partition
	generation int
	from       kafkaread.Position
	fetch      bool // otherwise only the log start or a gap is imported
	identified bool
	anchor     kafkaread.Anchor

	source      kafkaread.Extent
	batches     kafkaread.Batches
	damage      error
	nextAnchor  kafkaread.Anchor
	unconfirmed bool // the batches may belong to another log

	item  api.MirrorImport
	after chan struct{} // closed when the partition's previous import has ended; nil without one
}

// copy is the loop of one copier. It returns when ctx ends or Queen refuses the login.
func (m *Mirror) copy(ctx context.Context) error {
	for {
		var tasks []*task
		var importMax int
		if err := m.await(ctx, func() bool { tasks, importMax = m.claim(time.Now()), m.importMax; return len(tasks) > 0 }); err != nil {
			return err
		}
		m.fetch(ctx, tasks, min(fetchBytesMax, importMax/2))
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		done := make(chan struct{})
		m.update(func() { tasks = m.enqueue(time.Now(), tasks, done) })
		err := m.store(ctx, tasks, importMax)
		m.update(func() {
			for _, t := range tasks {
				if t.p.lastImport == done {
					t.p.lastImport = nil
				}
			}
		})
		close(done)
		if err != nil {
			return err
		}
	}
}

// claim takes the partition that has waited longest, and as many others of its leader as should
// fill a fetch. The caller holds the lock.
func (m *Mirror) claim(now time.Time) (tasks []*task) {
	var ready []*partition
	for _, t := range m.ordered {
		trusted := t.trusted()
		for _, p := range t.partitions {
			if !t.copying() || !p.hasWork(now) {
				continue
			}
			p.attend(now)
			// An empty partition has nothing to compare, so it waits for the verdict on the others.
			if p.compared && (trusted || p.queued > 0) {
				ready = append(ready, p)
			}
		}
	}
	slices.SortStableFunc(ready, func(a, b *partition) int { return cmp.Compare(a.turn, b.turn) })
	var expected int64
	for _, p := range ready {
		// Partitions that are still being imported come last. They would make the others wait.
		if len(tasks) == importItemsMax || expected >= fetchBytesMax || p.lastImport != nil && ready[0].lastImport == nil {
			break
		}
		if p.at.Leader == ready[0].at.Leader {
			p.fetching = true
			tasks = append(tasks, &task{
				p: p, generation: p.generation, from: kafkaread.Position{Partition: p.at, Offset: p.read.Offset}, fetch: p.unread(),
				identified: p.identified(), anchor: p.anchor,
			})
			offsets := min(max(0, p.source.Stable-p.read.Offset), shareBytesMin)
			expected += min(offsets*cmp.Or(p.bytesPerOffset, bytesPerOffsetGuess), shareBytesMin)
		}
	}
	return tasks
}

// fetch reads the batches of the tasks that need them.
func (m *Mirror) fetch(ctx context.Context, tasks []*task, bytesMax int) {
	tasks = slices.DeleteFunc(slices.Clone(tasks), func(t *task) bool { return !t.fetch })
	if len(tasks) == 0 {
		return
	}
	positions := make([]kafkaread.Position, len(tasks))
	for i, t := range tasks {
		positions[i] = t.from
	}
	for i, got := range m.cfg.Source.Fetch(ctx, positions, bytesMax, max(shareBytesMin, bytesMax/len(tasks))) {
		t := tasks[i]
		t.source = got.Extent
		if got.Err != nil {
			continue
		}
		if !t.identified {
			t.nextAnchor = got.LastAnchor()
		}
		t.batches, t.damage = got.Batches()
	}
	m.confirm(ctx, tasks)
}

var errUnconfirmed = errors.New("the source does not return the last copied record again")

var errNothingFetched = errors.New("the source returns no records below its end offset, as it does when a quota throttles the mirror")

// enqueue applies the fetched batches to their partitions, and returns the tasks that have an
// import. done must be closed when those have ended. The caller holds the lock.
func (m *Mirror) enqueue(now time.Time, tasks []*task, done chan struct{}) (imports []*task) {
	var failure error
	var waiting []*partition
	fetched := false
	for _, t := range tasks {
		p := t.p
		p.fetching = false
		switch {
		case p.generation != t.generation || !p.topic.copying() || p.missed != nil:
			continue
		case !t.fetch:
		case kafkaread.Denied(t.source.Err):
			m.stop(p.topic, denied("Read"))
		case t.damage != nil:
			m.stop(p.topic, fmt.Errorf("the source's log cannot be read: partition %d: %w; delete the records up to there on the source, and continue with --accept-missing %s", p.at.Number, t.damage, p.at.Topic))
		case t.source.Err != nil: // the next survey finds a new leader, a truncation or a new log start
			p.doubt()
			m.leadersOld = true
			failure, waiting = cmp.Or(failure, partitionError(p.at, t.source.Err)), append(waiting, p)
			continue
		case t.unconfirmed:
			p.doubt()
			failure = cmp.Or(failure, partitionError(p.at, errUnconfirmed))
			continue
		case t.batches.Read.Offset == t.from.Offset: // it keeps its turn, so it will be first in a fetch
			if t == tasks[0] {
				failure, waiting = partitionError(p.at, errNothingFetched), append(waiting, p)
			}
			continue
		default:
			fetched = true
			if len(t.batches.Bytes) > 0 { // so it is confirmed
				p.anchor = t.nextAnchor
			}
			p.learn(t.source)
			m.halt(p, p.accept(now, t.batches))
		}
		if p.topic.copying() && p.missed == nil {
			m.halt(p, p.skipDeleted())
		}
		if !p.topic.copying() || p.missed != nil {
			continue
		}
		m.turn++
		p.turn = m.turn
		var needed bool
		t.item, needed = p.nextImport(t.batches)
		if needed {
			t.after, p.lastImport = p.lastImport, done
			imports = append(imports, t)
		}
	}
	if failure != nil || fetched {
		pause := m.notices.outcome(now, fetchOutage, failure)
		for _, p := range waiting {
			p.notBefore = now.Add(pause)
		}
	}
	return imports
}

// store sends the imports, after the earlier ones of their partitions.
func (m *Mirror) store(ctx context.Context, tasks []*task, bytesMax int) error {
	for _, t := range tasks {
		if t.after != nil {
			<-t.after
		}
	}
	m.view(func() {
		tasks = slices.DeleteFunc(slices.Clone(tasks), func(t *task) bool { return t.p.generation != t.generation || !t.p.topic.copying() })
	})
	for len(tasks) > 0 {
		n, size := 0, 0
		for ; n < len(tasks); n++ {
			size += importItemBytes + len(tasks[n].item.Batches)
			if n > 0 && size > bytesMax {
				break
			}
		}
		if err := m.send(ctx, tasks[:n]); err != nil {
			return err
		}
		tasks = tasks[n:]
	}
	return nil
}

// send makes one import request and applies its results.
func (m *Mirror) send(ctx context.Context, tasks []*task) error {
	items := make([]api.MirrorImport, len(tasks))
	for i, t := range tasks {
		items[i] = t.item
	}
	var results []api.MirrorImported
	err := m.retry(ctx, func() (err error) {
		results, err = m.queen().MirrorImport(ctx, items)
		return err
	})
	if fatal(err) || ctx.Err() != nil {
		return err
	}
	m.update(func() {
		for i, t := range tasks {
			if err != nil {
				m.stop(t.p.topic, fmt.Errorf("Queen refused an import with %d bytes of partition %d: %w; raise the limit on the size of requests, in the broker or in its proxy", len(t.item.Batches), t.item.Partition, err))
			} else {
				m.settle(t.p, t.item, results[i])
			}
		}
	})
	return nil
}

// settle applies the result of an import. The caller holds the lock.
func (m *Mirror) settle(p *partition, item api.MirrorImport, result api.MirrorImported) {
	before := p.lag()
	switch result.Status {
	case "stored":
		p.stored = result.MirrorPartition
		m.copiedBytes += int64(len(item.Batches))
		p.reachGoal()
	case "moved":
		if item.From < result.End && result.End < item.End { // Queen stored the first batches; estimate their size
			m.copiedBytes += int64(float64(len(item.Batches)) * float64(result.End-item.From) / float64(item.End-item.From))
		}
		p.moveTo(result.MirrorPartition)
	case "promoted":
		p.topic.promoted = true
	case "unknown":
		m.stop(p.topic, errDeletedOnQueen)
	default:
		m.stop(p.topic, fmt.Errorf("Queen refused offsets %d to %d of partition %d: %s", item.From, item.End-1, item.Partition, result.Error))
	}
	p.topic.copied += max(0, before-p.lag())
}
