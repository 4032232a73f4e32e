package groups

import (
	"context"
	"encoding/binary"
	"maps"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// A key begins with its kind, and a value with its version. Version 3 is the first with a leader epoch, and the last that older tools read.
const (
	offsetKeyKind      = 1
	groupKeyKind       = 2
	offsetValueVersion = 3
)

const pagePartitions = 500

// page lists spans of partition numbers, from First to below End.
type page struct {
	Queue      []int64
	First, End []int
}

// eachRecord calls f with each record that describes the current state: the offsets, and then the groups.
func (svc *OffsetsTopic) eachRecord(ctx context.Context, l *offsetsListener, f func(key, value []byte, repeat bool) error) error {
	queues, err := svc.cfg.Catalog.AllQueues(ctx)
	if err != nil {
		return err
	}
	names, pages := paginate(queues, l.Lists)
	groups := map[string]map[int64][]byte{} // with their stored records, if they have any
	for _, p := range pages {
		rows, err := svc.cfg.DB.OffsetsTopicOffsets(ctx, p.Queue, p.First, p.End)
		if err != nil {
			return dbcall.Wrap("list offsets", err)
		}
		for _, r := range rows {
			group := queentype.DefaultGroupName
			if r.GroupName != queentype.DefaultGroup {
				group = queentype.KafkaGroupID(r.GroupName)
			}
			groups[group] = nil
			if err := f(offsetKey(group, names[r.Queue], r.Number), offsetValue(&r), r.HTTPLags); err != nil {
				return err
			}
		}
	}
	rows, err := svc.cfg.DB.AllGroupRecords(ctx)
	if err != nil {
		return dbcall.Wrap("list groups", err)
	}
	for _, r := range rows {
		records := map[int64][]byte{}
		for i, key := range r.Keys {
			records[key] = r.Vals[i]
		}
		groups[string(r.GroupID)] = records
	}
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		if err := f(appendString([]byte{0, groupKeyKind}, group), l.Describe(groups[group]), false); err != nil {
			return err
		}
	}
	return nil
}

// paginate returns the names of the listed queues by id, and pages that cover their partitions.
func paginate(queues []queentype.Queue, lists func(*queentype.Queue) bool) (names map[int64]string, pages []page) {
	names = map[int64]string{}
	free := 0 // in the last page
	for i := range queues {
		q := &queues[i]
		if !lists(q) {
			continue
		}
		names[q.ID] = q.Name
		for first := 0; first < q.Partitions; {
			if free == 0 {
				pages, free = append(pages, page{}), pagePartitions
			}
			p, n := &pages[len(pages)-1], min(free, q.Partitions-first)
			p.Queue, p.First, p.End = append(p.Queue, q.ID), append(p.First, first), append(p.End, first+n)
			first, free = first+n, free-n
		}
	}
	return names, pages
}

func offsetKey(group, topic string, partition int32) []byte {
	key := appendString(appendString([]byte{0, offsetKeyKind}, group), topic)
	return binary.BigEndian.AppendUint32(key, uint32(partition))
}

func offsetValue(r *store.GroupOffset) []byte {
	value := binary.BigEndian.AppendUint64([]byte{0, offsetValueVersion}, uint64(r.Committed))
	value = binary.BigEndian.AppendUint32(value, uint32(r.LeaderEpoch))
	return binary.BigEndian.AppendUint64(appendString(value, string(r.Metadata)), uint64(r.CommittedMs))
}

func appendString(b []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
}

// groupOf returns the group in a key of either kind.
func groupOf(key []byte) []byte { return key[4 : 4+binary.BigEndian.Uint16(key[2:])] }
