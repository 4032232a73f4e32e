package delivery

import (
	"fmt"
	"slices"
	"strings"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// popKey is a selection of partitions and the group that pops from it.
type popKey struct {
	queue, partition, namespace, task, group string

	among string // the permitted queues, each between newlines; empty permits all
	order string // the order that the pop asks for; empty accepts the order of the group's subscription

	fromEnd bool // a new group gets only new messages
}

// kind returns the kind of group that the pop asks for, as store.DB.Subscribe names it. It is empty if the pop names
// no order.
func (k *popKey) kind() store.GroupKind {
	switch k.order {
	case queentype.OrderPartition:
		return store.GroupOrdered
	case queentype.OrderKey:
		return queentype.GroupByKey
	case queentype.OrderNone:
		return store.GroupUnordered
	}
	return ""
}

// locksRecords reports whether an HTTP group of this kind leases single messages through package share, so that several
// workers can consume one partition.
func locksRecords(kind store.GroupKind) bool {
	return kind == store.GroupUnordered || kind == queentype.GroupByKey
}

// target is the queue and partition that a selection names. An empty partition stands for all partitions.
type target struct{ queue, partition string }

func (k *popKey) target() target { return target{k.queue, k.partition} }

// covers reports whether a partition belongs to the selection.
func (k *popKey) covers(p *catalog.Partition) bool {
	return (k.partition == "" || k.partition == p.Name) && k.coversQueue(p.Queue.Describe())
}

// coversQueue reports whether a queue matches the selection.
func (k *popKey) coversQueue(q queentype.Queue) bool {
	if k.among != "" && !strings.Contains(k.among, "\n"+q.Name+"\n") {
		return false
	}
	return (k.namespace == "" || k.namespace == q.Options.Namespace) && (k.task == "" || k.task == q.Options.Task)
}

// popKeyOf validates the request's names and returns its selection.
func popKeyOf(r *queentype.PopRequest) (k popKey, err error) {
	k.group, err = queentype.StoredHTTPGroup(r.Group)
	if err != nil {
		return k, err
	}
	k.queue, k.partition, k.namespace, k.task = r.Queue, r.Partition, r.Namespace, r.Task
	k.fromEnd = r.FromEnd && r.From.IsZero()
	if r.Among != nil {
		k.among = "\n" + strings.Join(*r.Among, "\n") + "\n"
	}
	k.order = r.Order
	if r.Ordered != nil {
		k.order = queentype.OrderOf(!*r.Ordered, false)
	}
	switch {
	case r.Order != "" && !slices.Contains(queentype.Orders(), r.Order):
		return k, fmt.Errorf("%w: order is %.40q, must be partition, key or none", queentype.ErrInvalidRequest, r.Order)
	case r.Order != "" && r.Order != k.order:
		return k, fmt.Errorf("%w: ordered=%t means order=%s, which disagrees with order=%s; send only order", queentype.ErrInvalidRequest, *r.Ordered, k.order, r.Order)
	case r.Queue == "" && r.Namespace == "" && r.Task == "":
		return k, fmt.Errorf("%w: a pop must specify a queue, a namespace or a task", queentype.ErrInvalidRequest)
	case r.Queue == "" && r.Partition != "":
		return k, fmt.Errorf("%w: a pop that specifies a partition must also specify its queue", queentype.ErrInvalidRequest)
	}
	for _, n := range [...]struct{ what, name string }{
		{"queue", k.queue}, {"partition", k.partition}, {"namespace", k.namespace}, {"task", k.task},
	} {
		if n.name != "" {
			if err := queentype.ValidateName(n.what, n.name); err != nil {
				return k, err
			}
		}
	}
	return k, queentype.ValidateGroupTime(r.From)
}
