package delivery

import (
	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

// newPopped returns the batch of a pop in one partition, without its lease.
func newPopped(p *catalog.Partition, group string, msgs []queentype.StoredMessage) queentype.Popped {
	limit := p.Queue.Desc.Load().Options.MaxDeliveries
	return queentype.Popped{
		Queue: p.Queue.Name(), Partition: p.Name, PartitionID: p.ID, Group: group, Messages: msgs,
		LastDelivery: len(msgs) == 1 && limit > 0 && msgs[0].DeliveryCount >= limit,
	}
}
