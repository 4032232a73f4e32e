package kafkawire

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// coordination is the owner of all groups and its epoch.
type coordination struct {
	broker  int32
	epoch   int64
	inDoubt bool
}

func (f *fake) Coordinator(string) queentype.Coordination {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := queentype.Coordination{Fence: store.Fence{Slot: 9, Epoch: f.groups.epoch}, InDoubt: f.groups.inDoubt}
	if c.InDoubt {
		return c
	}
	c.Mine = f.groups.broker == f.cluster.Self
	for _, b := range f.cluster.Brokers {
		if b.ID == f.groups.broker {
			c.Broker, c.Known = b, true
		}
	}
	return c
}

// setCoordinator moves all groups to a broker. 0 means no coordinator.
func (f *fake) setCoordinator(broker int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.groups.broker = broker
	f.groups.epoch++
}

// setInDoubt sets whether this broker is unable to confirm its ownership.
func (f *fake) setInDoubt(yes bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.groups.inDoubt = yes
}

// fenced reports whether the fence is stale. The caller holds f.mu.
func (f *fake) fenced(fence store.Fence) bool {
	return fence != store.Fence{Slot: 9, Epoch: f.groups.epoch}
}

func (f *fake) CommitOffsets(ctx context.Context, group string, fence store.Fence, cs []queentype.Cursor) ([]queentype.Cursor, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fail != nil {
		return nil, f.fail
	}
	if f.fenced(fence) {
		return nil, queentype.ErrNotCoordinator
	}
	if f.cursors[group] == nil {
		f.cursors[group] = make(map[string]queentype.Cursor)
	}
	as := slices.Clone(cs)
	for i := range as {
		c := &as[i]
		q, err := f.find(c.Partition.Queue)
		switch {
		case err != nil:
			c.Err = err
		case c.Partition.Number < 0 || int(c.Partition.Number) >= len(q.logs):
			c.Err = queentype.ErrUnknownPartition
		case len(c.Metadata) > 4096:
			c.Err = queentype.ErrMetadataTooLarge
		default:
			c.Partition.Queue = queentype.QueueRef{Name: q.Name, TopicID: q.TopicID}
			c.CommittedAt = time.Now()
			f.cursors[group][fmt.Sprint(q.ID, "/", c.Partition.Number)] = *c
		}
	}
	return as, nil
}

func (f *fake) HasPositions(_ context.Context, group string) (bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.cursors[group]) > 0, f.fail
}

func (f *fake) FetchOffsets(ctx context.Context, group string, refs []queentype.PartitionRef) ([]queentype.Cursor, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fail != nil {
		return nil, f.fail
	}
	var as []queentype.Cursor
	if refs == nil {
		for _, c := range f.cursors[group] {
			as = append(as, c)
		}
		slices.SortFunc(as, func(a, b queentype.Cursor) int {
			if d := strings.Compare(a.Partition.Queue.Name, b.Partition.Queue.Name); d != 0 {
				return d
			}
			return int(a.Partition.Number - b.Partition.Number)
		})
		return as, nil
	}
	for _, r := range refs {
		c := queentype.Cursor{Partition: r, Offset: -1, Epoch: -1}
		q, err := f.find(r.Queue)
		switch {
		case err != nil:
			c.Err = err
		case r.Number < 0 || int(r.Number) >= len(q.logs):
			c.Err = queentype.ErrUnknownPartition
		default:
			if stored, ok := f.cursors[group][fmt.Sprint(q.ID, "/", r.Number)]; ok {
				c = stored
			}
			c.Partition.Queue = queentype.QueueRef{Name: q.Name, TopicID: q.TopicID}
		}
		as = append(as, c)
	}
	return as, nil
}

func (f *fake) Groups(ctx context.Context) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var names []string
	for name, cs := range f.cursors {
		if len(cs) > 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, f.fail
}

func (f *fake) DeleteGroup(ctx context.Context, group string, fence store.Fence) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fail != nil {
		return f.fail
	}
	if f.fenced(fence) {
		return queentype.ErrNotCoordinator
	}
	if len(f.cursors[group]) == 0 {
		return queentype.ErrUnknownGroup
	}
	delete(f.cursors, group)
	return nil
}

func (f *fake) OldOffsets(ctx context.Context, age time.Duration, each func(string) error) error {
	names, err := f.Groups(ctx)
	for _, name := range names {
		err = cmp.Or(err, each(name))
	}
	return err
}

func (f *fake) GroupsSeen(ctx context.Context, groups []string, forget time.Duration) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range groups {
		f.seen[name] = time.Now()
	}
	return f.fail
}

func (f *fake) ExpireOffsets(ctx context.Context, group string, fence store.Fence, x queentype.Expiry) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fenced(fence) {
		return 0, queentype.ErrNotCoordinator
	}
	if seen, ok := f.seen[group]; ok && !x.Live && time.Since(seen) < x.Seen {
		return 0, f.fail
	}
	n := 0
	for key, c := range f.cursors[group] {
		if time.Since(c.CommittedAt) >= x.Age && !(x.Live && slices.Contains(x.Topics, c.Partition.Queue.Name)) {
			delete(f.cursors[group], key)
			n++
		}
	}
	return n, f.fail
}

func (f *fake) DeleteOffsets(ctx context.Context, group string, fence store.Fence, refs []queentype.PartitionRef) ([]error, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fenced(fence) {
		return nil, queentype.ErrNotCoordinator
	}
	out := make([]error, len(refs))
	for i, r := range refs {
		_, out[i] = f.log(r)
		if out[i] == nil {
			q, _ := f.find(r.Queue)
			delete(f.cursors[group], fmt.Sprint(q.ID, "/", r.Number))
		}
	}
	return out, f.fail
}
