package writer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Route is the destination of a native message.
type Route struct {
	Partition *catalog.Partition
	Count     int   // the topic's partition count when the route was chosen; 0 for an HTTP queue
	Err       error // why the message cannot be written; the rest is then invalid
	item      pushItem
}

// Message returns the message to store, with the id that the queue's dedup source gives it.
func (r *Route) Message() *queentype.Message { return r.item.msg }

// RouteMode says what [Writer.Route] may change and what it checks.
type RouteMode int

const (
	// RouteCreate creates missing queues and partitions.
	RouteCreate RouteMode = iota
	// RouteDeferred returns a placeholder with ID 0 for a missing partition.
	RouteDeferred
	// RoutePreview is RouteDeferred for messages that are not written now.
	RoutePreview
	// RouteStored is RouteCreate for timers and outbox rows, which the storage limit has admitted before.
	RouteStored
)

// queueView is one queue as a call of Route sees it. All its messages are routed by the same view,
// so that a concurrent change cannot reorder them.
type queueView struct {
	queue      *catalog.Queue // a placeholder with ID 0 if the queue does not exist
	routing    *catalog.Routing
	basis      routeBasis
	err        error
	hashed     []*Route // routes whose id may be stored under a former partition count
	wide       bool     // an id is unique in the whole queue
	identified []*Route // if wide, the routes with an id
	ordered    [][]byte // the keys that must not overtake the outbox

	last *catalog.Partition // the latest result of namedPartition
	// earlier has the results before last. A request must get one value per partition, although
	// the catalog may evict it meanwhile. A nil value is a partition that a lookup did not find.
	earlier map[string]*catalog.Partition
}

// Route validates messages and chooses their ids and partitions. Every native write starts here.
// If the cached catalog was stale, SQL refuses the write with store.SegmentWindowChanged: reload
// the queue and route again.
func (w *Writer) Route(ctx context.Context, msgs []queentype.Message, mode RouteMode) []Route {
	routes := make([]Route, len(msgs))
	views := map[string]*queueView{}
	refused := w.admitMessages(ctx, msgs, mode)
	var v *queueView
	for i := range msgs {
		if name := msgs[i].Queue; i == 0 || name != msgs[i-1].Queue {
			v = views[name]
			if v == nil {
				v = &queueView{err: refused[name]}
				if v.err == nil {
					v = w.viewQueue(ctx, msgs[i:], mode)
				}
				views[name] = v
			}
		}
		routes[i].Err = w.route(ctx, v, &routes[i], msgs[i:], mode)
		if key := msgs[i].Key; key != nil && routes[i].Err == nil && (mode == RouteCreate || mode == RouteDeferred) && v.queue.Desc.Load().Options.Order == queentype.OrderKey {
			v.ordered = append(v.ordered, key)
		}
	}
	for _, v := range views {
		err := w.awaitPushedKeys(ctx, v)
		if err == nil {
			err = w.routeToOriginals(ctx, v)
		}
		if err != nil {
			for i := range msgs {
				if msgs[i].Queue == v.queue.Name() {
					routes[i].Err = cmp.Or(routes[i].Err, err)
				}
			}
		}
		v.routeRepeatsToFirst()
	}
	return routes
}

// routeRepeatsToFirst sends each repeat of an id to the partition of its first message, where the two are
// folded. The first message thus wins, whatever the order in which SQL takes the partitions.
func (v *queueView) routeRepeatsToFirst() {
	if len(v.identified) < 2 || !slices.ContainsFunc(v.identified, func(r *Route) bool { return r.Partition != v.identified[0].Partition }) {
		return
	}
	firsts := make(map[dedup.Hash]*Route, len(v.identified))
	for _, r := range v.identified {
		if first := firsts[r.item.hash]; first == nil {
			firsts[r.item.hash] = r
		} else if first.Partition != r.Partition {
			r.Partition, r.item.basis = first.Partition, &duplicateOnly
		}
	}
}

// viewQueue returns the view of the queue of msgs[0].
func (w *Writer) viewQueue(ctx context.Context, msgs []queentype.Message, mode RouteMode) *queueView {
	name := msgs[0].Queue
	if err := queentype.ValidateTarget(name); err != nil {
		return &queueView{err: err}
	}
	q, err := w.queueFor(ctx, msgs)
	if err == nil && mode != RoutePreview {
		err = w.catalog.RequireWritable(ctx, q)
	}
	if err == nil && mode != RoutePreview && q.Desc.Load().Options.WindowUnset() && hasID(msgs) {
		q, err = w.enableDedup(ctx, q)
	}
	var routing *catalog.Routing
	if err == nil && mode != RoutePreview {
		routing, err = w.cfg.Keys.PlacePushedKeys(ctx, q, hashedKeys(msgs))
	}
	if errors.Is(err, queentype.ErrUnknownQueue) {
		q = &catalog.Queue{}
		q.Desc.Store(&queentype.Queue{Name: name, Options: queentype.DefaultOptions()})
		q.Routing.Store(&catalog.Routing{})
	} else if err != nil {
		return &queueView{err: err}
	}
	routing, o := cmp.Or(routing, q.Routing.Load()), &q.Desc.Load().Options
	// A timer that is only being scheduled is no original yet.
	wide := o.DedupQueueWide && o.DedupWindowSeconds > 0 && mode != RoutePreview
	return &queueView{queue: q, routing: routing, basis: basisOf(routing, o), wide: wide}
}

// hasID reports whether a valid message for the queue of msgs[0] has an id.
func hasID(msgs []queentype.Message) bool {
	return slices.ContainsFunc(msgs, func(m queentype.Message) bool {
		return m.ID != nil && m.Queue == msgs[0].Queue && record.ValidateMessage(&m) == nil
	})
}

// enableDedup gives a topic the default window, and returns it with that.
func (w *Writer) enableDedup(ctx context.Context, q *catalog.Queue) (*catalog.Queue, error) {
	if err := w.catalog.PrepareFirstID(ctx, q); err != nil {
		return nil, err
	}
	return w.catalog.QueueUnchecked(ctx, queentype.QueueRef{Name: q.Name()})
}

// queueFor looks up the queue of msgs[0]. If that is an unused auto-created topic, and a message names a
// partition that it lacks, it becomes a queue first. This holds in every mode, so that a timer that was
// accepted can also fire.
func (w *Writer) queueFor(ctx context.Context, msgs []queentype.Message) (*catalog.Queue, error) {
	ref := queentype.QueueRef{Name: msgs[0].Queue}
	q, err := w.catalog.QueueUnchecked(ctx, ref)
	if err != nil || !q.Routing.Load().AutoCreated {
		return q, err
	}
	for i := range msgs {
		m := &msgs[i]
		if m.Queue != ref.Name || m.Partition == "" || q.PartitionByName(m.Partition) != nil || record.ValidateMessage(m) != nil {
			continue
		}
		if err := w.catalog.ConvertUnusedTopic(ctx, q, m.Partition); err != nil {
			return nil, err
		}
		return w.catalog.QueueUnchecked(ctx, ref)
	}
	if q.KnownWritten() {
		return q, nil
	}
	// Configure may have converted it at another broker. That keeps the partition count, so SQL would accept a stale route.
	if err := w.catalog.ReloadNamed(ctx, ref.Name); err != nil {
		return nil, err
	}
	return w.catalog.QueueUnchecked(ctx, ref)
}

// route fills in r for msgs[0]. The missing partitions of the other messages are created with its own.
func (w *Writer) route(ctx context.Context, v *queueView, r *Route, msgs []queentype.Message, mode RouteMode) (err error) {
	m := &msgs[0]
	if err := cmp.Or(queentype.ValidateID(m.ID), v.err); err != nil {
		return err
	}
	facts := record.MessageFacts{Queue: m.Queue, Headers: len(m.Headers)}
	if err := record.Admit(record.Admission{}, facts); err != nil { // before a queue is created for it
		return err
	}
	id, ttl, err := segment.ReadMessageID(m, v.basis.source)
	if err != nil {
		return err
	}
	if !bytes.Equal(id, m.ID) {
		identified := *m
		identified.ID = id
		m = &identified
	}
	r.item = newPushItem(m, record.NativeSize(m), nil, nil)
	r.item.basis, r.item.ttl = &v.basis, ttl
	r.Count = v.routing.Count
	switch n := r.Count; {
	case m.Partition != "" || n == 0:
		r.Partition, err = w.namedPartition(ctx, v, msgs, mode)
		if err == nil && n > 1 && m.Key != nil {
			err = w.admitNamedKey(ctx, r.Partition, m.Key, mode)
		}
		if err != nil {
			return err
		}
	case m.Key != nil || m.ID != nil:
		r.Partition = v.queue.Partition(r.item.hashedPartition(v.routing, n))
	default:
		r.Partition = v.queue.Partition(int32(v.queue.RoundRobin.Add(1) % uint32(n)))
	}
	facts.Bytes, facts.Keyless = r.item.size, m.Key == nil
	if err := record.Admit(record.AdmissionOf(&r.Partition.Queue.Desc.Load().Options), facts); err != nil || m.ID == nil {
		return err
	}
	if m.Partition == "" && int64(v.basis.window) > v.routing.GrowthAge.Load() {
		v.hashed = append(v.hashed, r)
	}
	if v.wide {
		v.identified = append(v.identified, r)
	}
	return nil
}

// namedPartition resolves the partition that msgs[0] names, or the default partition.
func (w *Writer) namedPartition(ctx context.Context, v *queueView, msgs []queentype.Message, mode RouteMode) (p *catalog.Partition, err error) {
	name := cmp.Or(msgs[0].Partition, queentype.DefaultPartition)
	if v.last != nil && v.last.Name == name {
		return v.last, nil
	}
	if err := queentype.ValidateName("partition", name); err != nil {
		return nil, err
	}
	if v.last != nil {
		v.remember(v.last.Name, v.last)
	}
	p, known := v.earlier[name]
	if p == nil {
		p = v.queue.PartitionByName(name)
	}
	switch {
	case p != nil:
	case mode == RouteCreate || mode == RouteStored || v.routing.Count > 0:
		p, err = w.catalog.EnsurePartition(ctx, msgs[0].Queue, name, msgs[1:]...)
	case mode != RoutePreview && !known:
		p, err = w.catalog.FindUnlisted(ctx, v.queue, name, msgs[1:], v.remember)
	}
	if p == nil && err == nil {
		p = &catalog.Partition{Name: name, Queue: v.queue}
		p.Observe(w.db.Incarnation().Epoch, 0, 0, store.TxnMarks{})
	}
	v.last = p
	return p, err
}

// remember keeps the first partition that was found for a name.
func (v *queueView) remember(name string, p *catalog.Partition) {
	if v.earlier == nil {
		v.earlier = map[string]*catalog.Partition{}
	}
	if v.earlier[name] == nil {
		v.earlier[name] = p
	}
}

// IsRejection reports whether a route's error would recur until the queue is reconfigured.
func IsRejection(err error) bool {
	return slices.ContainsFunc([]error{
		queentype.ErrTooLarge, queentype.ErrInvalidRecord, queentype.ErrUnknownPartition, queentype.ErrInvalidName, queentype.ErrInvalidRequest,
	}, func(kind error) bool { return errors.Is(err, kind) })
}
