package console

import (
	"errors"
	"fmt"

	"queenmq/queen/queentype"
)

type partitionRow struct {
	queentype.Partition
	Messages, Bytes int64
}

func partitionRef(topic string, number int) queentype.PartitionRef {
	return queentype.PartitionRef{Queue: queentype.QueueRef{Name: topic}, Number: int32(number)}
}

// partitionCountOf returns how many partitions a queue has now.
func partitionCountOf(q queentype.Queue) int { return q.Partitions - q.FreeNumbers }

// partitionPager pages through a queue's partitions. first is the number at which the page starts.
func (r *request) partitionPager(q *queentype.Queue) (p pager, first int, err error) {
	p = r.pager("page", partitionCountOf(*q))
	first, err = r.caller.PartitionNumber(r.ctx, *q, p.From)
	return p, first, err
}

func (c *Console) listPartitions(r *request) error {
	topic, err := c.topic(r)
	if err != nil {
		return err
	}
	pager, first, err := r.partitionPager(&topic)
	if err != nil {
		return err
	}
	shown := list[partitionRow]{Pager: pager}
	partitions, _, err := c.engine.Partitions(r.ctx, topic.Name, first, pageSize)
	if err != nil {
		return err
	}
	refs := make([]queentype.PartitionRef, len(partitions))
	for i, p := range partitions {
		refs[i] = partitionRef(topic.Name, p.Number)
	}
	sizes, err := c.engine.Sizes(r.ctx, refs)
	if err != nil {
		return err
	}
	largest := int64(1)
	for i, p := range partitions {
		if errors.Is(sizes[i].Err, queentype.ErrUnknownPartition) {
			continue // deleted meanwhile
		} else if sizes[i].Err != nil {
			return sizes[i].Err
		}
		shown.Rows = append(shown.Rows, partitionRow{p, p.LogEnd - p.LogStart, sizes[i].Size})
		largest = max(largest, sizes[i].Size)
	}
	return r.render("partitions", fields{"Topic": topic, "Partitions": shown, "Largest": largest})
}

func (c *Console) addPartitions(r *request) error {
	name := r.Get("topic")
	n, err := c.partitionCount(r)
	if err != nil {
		return err
	}
	topic, err := r.caller.AddPartitions(r.ctx, name, n, true)
	if err != nil {
		return err
	}
	back := link("/topic/partitions", "topic", name)
	if ok, err := r.confirmed(confirmation{
		Title: fmt.Sprintf("Increase %s to %d partitions?", name, n), Button: "Add partitions", Decline: "Add none", Back: back,
		Text:   "Keys and ids will map to different partitions, so ordering and deduplication do not hold across the change. Partitions cannot be removed.",
		Advice: adviceList(c.engine.KeyDependents(r.ctx, topic.ID).GrowthWarning(name)),
	}); !ok {
		return err
	}
	if _, err := r.caller.AddPartitions(r.ctx, name, n, false); err != nil {
		return err
	}
	return r.done(back, "The topic now has %d partitions.", n)
}
