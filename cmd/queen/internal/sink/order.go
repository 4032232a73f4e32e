package sink

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
	"sync"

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
		records = l.blockUnordered(t, &topic, b, records)
	}
	return records, l.checkReplays(ctx, t, &topic, records)
}

// changesRow reports whether a record is to be written, with a result that depends on the order of its row's records.
func (r *record) changesRow() bool { return r.failure == nil && r.action.changesRow() }

func (l *lane) blockUnordered(t *table, topic *api.SinkOrder, b *batch, records []*record) []*record {
	earlier := map[uint64]placement{} // of this batch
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
		case topic.Partitions == 1 || r.isReplay():
			continue
		default:
			cause = l.placements.check(t, r, earlier)
			if cause == nil {
				continue
			}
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
// in one partition, and this notices most cases in which they do not. It is safe for concurrent use.
type placements struct {
	mu    sync.Mutex
	slots []placement // by the hash; nil until the first use
}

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

// check fails if a record of another partition has changed the row of r, and was not stored before r. batch has the records
// that will be written before r, and check adds r to it.
func (p *placements) check(t *table, r *record, batch map[uint64]placement) error {
	r.rowHash = t.hashKey(r)
	last, found := batch[r.rowHash]
	if !found {
		p.mu.Lock()
		if p.slots != nil {
			last = p.slots[r.rowHash%placementsMax]
		}
		p.mu.Unlock()
	}
	own := r.placement()
	if last.hash != own.hash || last.partition == own.partition || last.storedAt < own.storedAt {
		batch[r.rowHash] = own
		return nil
	}
	var key []string
	for _, i := range t.keys {
		key = append(key, fmt.Sprintf("%s=%.60q", t.Columns[i].Name, r.cells[r.find(i)].text))
	}
	return fmt.Errorf("the row with %s also has a record in another partition, which is not older than this one and is written first. "+
		"Produce all records of a row with one key, and to one partition. %s", strings.Join(key, ", "), orderAdvice)
}

func (r *record) placement() placement {
	return placement{r.rowHash, r.PartitionID, r.CreatedAt.UnixMicro()}
}

// note remembers records that have been committed.
func (p *placements) note(records []*record) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range records {
		if r.rowHash == 0 || r.failure != nil {
			continue
		}
		if p.slots == nil {
			p.slots = make([]placement, placementsMax)
		}
		p.slots[r.rowHash%placementsMax] = r.placement()
	}
}
