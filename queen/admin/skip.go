package admin

import (
	"context"
	"fmt"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// Transaction markers, aborted records, dropped duplicates and compaction leave offsets without a
// message, so skipping N messages is not adding N to an offset. The scan jumps over the ranges that
// the engine knows to have no such gap, and reads and counts the rest. Neither is charged to the
// page's budget, because a client that pages only by Skip takes an empty page for the end.

// skipsAll reports whether the next message is skipped, whatever it holds.
func (s *scan) skipsAll() bool { return s.page.Skip > 0 && s.q.Status == "" && len(s.text.plain) == 0 }

// findGapless sets gaplessTo in the partitions that the skip is sure to reach, with one call.
func (s *scan) findGapless(ctx context.Context, parts []*partitionScan) error {
	if !s.skipsAll() {
		return nil
	}
	var ranges []store.OffsetRange
	for i, left := 0, s.page.Skip; i < len(parts) && left > 0 && parts[i].started; i++ {
		p := parts[i]
		n := min(max(p.to-p.from, 0), left)
		ranges, left = append(ranges, store.OffsetRange{Partition: p.PartitionID, From: p.from, To: p.from + n}), left-n
	}
	if ranges == nil {
		return nil
	}
	ends, err := s.engine.GaplessEnds(ctx, ranges)
	for i, end := range ends {
		parts[i].gaplessTo = end
	}
	return err
}

// skip passes some messages of a partition.
func (s *scan) skip(ctx context.Context, p *partitionScan) error {
	if p.gaplessTo <= p.from {
		if err := s.findGapless(ctx, []*partitionScan{p}); err != nil {
			return err
		}
	}
	if n := min(p.gaplessTo-p.from, s.page.Skip); n > 0 {
		p.from, s.page.Skip = p.from+n, s.page.Skip-n
		return nil
	}
	var memory queentype.AnswerRoom
	defer memory.Release()
	messages, err := fetch(ctx, s.engine, queentype.FetchItem{Queue: s.q.Queue, Partition: p.Partition, Offset: p.from, MaxBytes: readBytesMax}, &memory)
	if err != nil {
		return fmt.Errorf("%w, with %d messages still to skip; start from an offset instead", err, s.page.Skip)
	}
	messages, p.from = below(messages, p.to)
	if int64(len(messages)) > s.page.Skip {
		p.from, messages = messages[s.page.Skip].Offset, messages[:s.page.Skip]
	}
	s.page.Skip -= int64(len(messages))
	return nil
}
