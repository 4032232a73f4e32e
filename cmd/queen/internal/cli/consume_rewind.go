package cli

import (
	"maps"
	"slices"
)

// rewind moves each cursor back by n messages. Transaction markers, aborted records, dropped
// duplicates and compaction leave offsets without a message, so it counts the messages in
// ever larger ranges of offsets, from the end.
func (r *consumer) rewind(n int64) error {
	missing := make(map[*cursor]int64, len(r.cursors))
	for _, cur := range r.cursors {
		missing[cur] = n
	}
	for width := n; len(missing) > 0; width *= 2 {
		ranges := make(map[*cursor]*cursor)
		for cur, need := range missing {
			switch {
			case need == 0:
				delete(missing, cur)
			case cur.Offset-cur.first <= need:
				cur.Offset = cur.first
				delete(missing, cur)
			default:
				from := max(cur.first, cur.Offset-width)
				ranges[cur] = &cursor{Queue: cur.Queue, Partition: cur.Partition, Offset: from, end: cur.Offset}
				cur.Offset = from
			}
		}
		offsets, err := r.lastOffsets(slices.Collect(maps.Values(ranges)), n)
		if err != nil {
			return err
		}
		for cur, scanned := range ranges {
			found := offsets[scanned]
			surplus := int64(len(found)) - missing[cur]
			if surplus >= 0 {
				cur.Offset = found[surplus]
			}
			missing[cur] = max(0, -surplus)
		}
	}
	return nil
}

// lastOffsets reads each cursor to its end and returns the offsets of its last n messages.
func (r *consumer) lastOffsets(cursors []*cursor, n int64) (map[*cursor][]int64, error) {
	offsets := make(map[*cursor][]int64)
	scan := *r
	scan.cursors = cursors
	scan.emit = func(cur *cursor, record *fetchedRecord) {
		offsets[cur] = append(offsets[cur], record.Offset)
		if int64(len(offsets[cur])) > n {
			offsets[cur] = offsets[cur][1:]
		}
	}
	return offsets, scan.drain()
}
