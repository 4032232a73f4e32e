package delivery

import (
	"fmt"
	"strings"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// popKey is a selection of partitions and the group that pops from it.
type popKey struct {
	queue, partition, namespace, task, group string

	among string          // the permitted queues, each between newlines; empty permits all
	kind  store.GroupKind // that the pop asks for; empty follows the subscription

	fromEnd bool // a new group gets only new messages
}

// target is what a selection names. An empty partition stands for all.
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
	k.group, err = model.StoredHTTPGroup(r.Group)
	if err != nil {
		return k, err
	}
	k.queue, k.partition, k.namespace, k.task = r.Queue, r.Partition, r.Namespace, r.Task
	k.fromEnd = r.FromEnd && r.From.IsZero()
	if r.Among != nil {
		k.among = "\n" + strings.Join(*r.Among, "\n") + "\n"
	}
	if r.Ordered != nil {
		k.kind = store.GroupUnordered
		if *r.Ordered {
			k.kind = store.GroupOrdered
		}
	}
	switch {
	case r.Queue == "" && r.Namespace == "" && r.Task == "":
		return k, fmt.Errorf("%w: a pop must specify a queue, a namespace or a task", model.ErrInvalidRequest)
	case r.Queue == "" && r.Partition != "":
		return k, fmt.Errorf("%w: a pop that specifies a partition must also specify its queue", model.ErrInvalidRequest)
	}
	for _, n := range [...]struct{ what, name string }{
		{"queue", k.queue}, {"partition", k.partition}, {"namespace", k.namespace}, {"task", k.task},
	} {
		if n.name != "" {
			if err := model.ValidateName(n.what, n.name); err != nil {
				return k, err
			}
		}
	}
	return k, nil
}
