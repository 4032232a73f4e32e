package delivery

import (
	"cmp"
	"fmt"
	"slices"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// decodeReplays is decodeClaim for a claim of replayed dead letters. Their segments are copies, which may overlap.
func decodeReplays(p *catalog.Partition, c store.Claim, budget *reader.DecodeBudget, acked bool) (msgs []queentype.StoredMessage, _ error) {
	leased := 0
	for _, replays := range c.Replays {
		leased += len(replays)
	}
	for i, replays := range c.Replays {
		decoded, err := decodeDeadSegment(p, c.Segments[i], replays, budget)
		msgs = append(msgs, decoded...)
		switch {
		case err != nil && leased == 1:
			return nil, fmt.Errorf("pop: %w", err)
		case len(decoded) < len(replays): // deliver the decoded prefix first
			return nil, &shrinkError{[]*catalog.Partition{p}, max(1, len(msgs))}
		}
	}
	for i := range msgs {
		msgs[i].GroupOffset = c.LastStable
	}
	slices.SortFunc(msgs, func(a, b queentype.StoredMessage) int { return cmp.Compare(a.Offset, b.Offset) })
	if n := uniqueIDs(msgs); acked && n < len(msgs) {
		return nil, &shrinkError{[]*catalog.Partition{p}, n}
	}
	return msgs, nil
}

// decodeDeadSegment returns the messages of replays, or a prefix if the budget is used up or the rest cannot be read.
func decodeDeadSegment(p *catalog.Partition, row store.SegmentRow, replays []store.ClaimedReplay, budget *reader.DecodeBudget) (msgs []queentype.StoredMessage, _ error) {
	seg, err := segment.LoadRow(row)
	if err != nil {
		return nil, err
	}
	for len(replays) > 0 {
		run := 1 // of consecutive offsets
		for run < len(replays) && replays[run].Offset == replays[0].Offset+int64(run) {
			run++
		}
		decoded, cut, err := reader.DecodeMessages(p, []*segment.Segment{seg}, replays[0].Offset, replays[run-1].Offset, budget)
		if err == nil && !cut && len(decoded) < run {
			return msgs, segment.DecodeError(row.End, fmt.Errorf("a replayed dead letter from offset %d on is missing", replays[0].Offset))
		}
		for i := range decoded {
			decoded[i].DeliveryCount, decoded[i].ExpiredLeases = replays[i].DeliveryCount, replays[i].ExpiredLeases
		}
		msgs, replays = append(msgs, decoded...), replays[run:]
		if err != nil || cut {
			return msgs, err
		}
	}
	return msgs, nil
}
