package sink

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

const orderAdvice = "If the order does not matter, pass --any-order"

// checkOrder returns the records that are in order with the other records of their rows, and blocks the partitions of the rest.
// Only a partition has an order, so all records of a row must be in one.
func (l *lane) checkOrder(ctx context.Context, t *table, b *batch, records []*record) ([]*record, error) {
	if !slices.ContainsFunc(records, (*record).changesRow) {
		return records, nil
	}
	var topic api.SinkOrder
	err := l.request(ctx, 0, func(ctx context.Context, c *client.Client) (err error) {
		topic, err = c.SinkOrder(ctx, api.SinkOrderRequest{Topic: l.Topic, Group: l.db.group()})
		return err
	})
	if client.HasCode(err, "unknown_queue") { // it has just been deleted
		return nil, errStartOver
	} else if err != nil {
		return nil, fmt.Errorf("read how the topic is partitioned: %w", err)
	}
	if !l.AnyOrder && !slices.ContainsFunc(t.keys, func(i int) bool { return t.Columns[i].Name == partitionColumn }) {
		records = blockUnordered(t, &topic, b, records)
	}
	return records, l.checkReplays(ctx, t, &topic, records)
}

// changesRow reports whether a record is to be written, with a result that depends on the order of its row's records.
func (r *record) changesRow() bool { return r.failure == nil && r.action.changesRow() }

var errOlderRecords = errors.New("partitions were added to the topic, which has moved keys. So the group first finishes the records from before that, in all partitions")

func blockUnordered(t *table, topic *api.SinkOrder, b *batch, records []*record) []*record {
	for i := 0; i < len(records); i++ {
		r := records[i]
		var cause error
		switch {
		case !r.changesRow():
			continue
		case topic.Partitions > 1 && len(r.Key) == 0:
			cause = fmt.Errorf("the record has no key, and the topic has %d partitions. So nothing says in which order a row's records were written, and an old one could win. "+
				"Produce all records of a row with one key. %s", topic.Partitions, orderAdvice)
		case topic.KeyDisagreement != "":
			cause = fmt.Errorf("%s. The sink then continues, but the records that are already stored may be out of order. %s", topic.KeyDisagreement, orderAdvice)
		case awaitsOlderRecords(topic, r, i == 0 || records[i-1].PartitionID != r.PartitionID):
			cause = errOlderRecords
		case topic.Partitions == 1:
			continue
		default:
			r.rowHash = t.hashKey(r)
			continue
		}
		records = b.block(records, r, cause)
		i--
	}
	return records
}

// awaitsOlderRecords reports whether a record must wait for those from before the topic got more partitions, which has moved its keys.
// A partition that is said to have such records can always go on with its first, so that nothing waits for itself.
func awaitsOlderRecords(topic *api.SinkOrder, r *record, first bool) bool {
	return len(topic.OlderPartitions) > 0 && r.CreatedAt.UnixMicro() > topic.GrownAtMicros && (!first || !slices.Contains(topic.OlderPartitions, r.PartitionID))
}

// placements remembers the partition that has last written each of the recent rows. Record keys are only meant to keep a row
// in one partition, and this notices most cases in which they do not. It has a slot for each hash, or is nil before its first use.
type placements []placement

type placement struct {
	hash      uint64 // of the primary key's text
	partition int64
	storedAt  int64 // in Unix microseconds, by the database's clock
}

const placementsMax = 1 << 18

var keySeed = maphash.MakeSeed()

// hashKey returns a hash of the text of a record's primary key.
func (t *table) hashKey(r *record) (hash uint64) {
	for _, i := range t.keys {
		hash = 31*hash + maphash.Bytes(keySeed, r.cells[r.find(i)].text)
	}
	return hash
}

// errOvertaken makes a dead letter and no wait, because a restarted sink would not know the reason, and would write the record.
var errOvertaken = badRecordError{errors.New("the record was not written, because its row has a record in another partition that is not older and came first. " +
	"A replay could overwrite that. Produce all records of a row with one key, and to one partition. " + orderAdvice)}

// admit reports whether each of a transaction's records is newer than its row's last record from another partition. It makes
// the others dead letters.
func (p placements) admit(records []*record) (all bool) {
	all = true
	var earlier map[uint64]placement
	for _, r := range records {
		if r.rowHash == 0 {
			continue
		}
		last, found := earlier[r.rowHash]
		if !found && p != nil {
			last = p[r.rowHash%placementsMax]
		}
		own := r.placement()
		if last.hash == own.hash && last.partition != own.partition && last.storedAt >= own.storedAt {
			r.failure, all = errOvertaken, false
			continue
		}
		if earlier == nil {
			earlier = make(map[uint64]placement, len(records))
		}
		earlier[r.rowHash] = own
	}
	return all
}

func (r *record) placement() placement {
	return placement{r.rowHash, r.PartitionID, r.CreatedAt.UnixMicro()}
}

// note remembers records that have been committed. A replay does not replace a later record.
func (p *placements) note(records []*record) {
	for _, r := range records {
		if r.rowHash == 0 {
			continue
		}
		if *p == nil {
			*p = make(placements, placementsMax)
		}
		if slot, own := &(*p)[r.rowHash%placementsMax], r.placement(); slot.hash != own.hash || slot.storedAt <= own.storedAt {
			*slot = own
		}
	}
}
