package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// decodeClaims decodes the claimed messages. It completes holes, the leased offsets without a message, since no
// consumer can ack them. With AutoAck it returns the holes of each batch instead, by partition. It skips unreadable
// partitions, which the caller must release.
func (svc *Leases) decodeClaims(ctx context.Context, r *pop, group string, lease uuid.UUID, parts []*catalog.Partition, result *claimResult,
	budget *reader.DecodeBudget,
) (got []queentype.Popped, batchHoles map[int64][]int64, err error) {
	var empty []store.CursorAck
	batchHoles = map[int64][]int64{}
	var decoded []*catalog.Partition
	unsent := countedOffsets(parts, result.claims)
	for _, c := range result.claims {
		p := parts[slices.IndexFunc(parts, func(p *catalog.Partition) bool { return p.ID == c.Partition })]
		msgs, holes, err := decodeClaim(p, c, result.load, budget, !r.AutoAck)
		if shrink := (*shrinkError)(nil); errors.As(err, &shrink) && len(decoded) > 0 {
			err = &shrinkError{parts: decoded} // the earlier partitions fit
		}
		if queentype.IsUnreadable(err) {
			svc.reader.LogUnreadable(p, err)
			svc.skipUnreadable(r, p, err)
			continue
		}
		if err != nil {
			svc.refundUnsent(ctx, group, lease, countedOffsets(parts, result.claims))
			return nil, nil, err
		}
		decoded = append(decoded, p)
		if unsent[p.ID] > 0 {
			unsent[p.ID] -= len(msgs)
		}
		if r.AutoAck && len(msgs) > 0 {
			batchHoles[p.ID] = holes
		} else if len(holes) > 0 {
			empty = append(empty, completed(group, p.ID, lease, holes))
		}
		if len(msgs) > 0 {
			got = append(got, newPopped(p, r.Group, msgs))
		}
	}
	svc.refundUnsent(ctx, group, lease, unsent)
	if len(empty) > 0 {
		if _, err := svc.ackUntilKnown(ctx, empty); err != nil {
			return nil, nil, dbcall.Wrap("claim", err)
		}
	}
	return got, batchHoles, nil
}

// DecodeClaim returns a claim's uncompleted messages and its offsets that hold no message.
// If the whole claim is empty, holes extends to the next message, so that a large gap is
// skipped at once.
func DecodeClaim(p *catalog.Partition, c store.Claim, budget *reader.DecodeBudget) (msgs []queentype.StoredMessage, holes []int64, err error) {
	return decodeClaim(p, c, segment.LoadRow, budget, false)
}

// decodeClaim is DecodeClaim. With acked, the consumer will acknowledge the messages, so their ids must differ.
func decodeClaim(p *catalog.Partition, c store.Claim, load rowLoader, budget *reader.DecodeBudget, acked bool) (msgs []queentype.StoredMessage, holes []int64, err error) {
	if c.Replays != nil {
		msgs, err = decodeReplays(p, c, budget, acked)
		return msgs, nil, err
	}
	segs := make([]*segment.Segment, 0, len(c.Segments))
	var readErr error
	filter := segment.NewFilter(c.LastStable, c.Aborted)
	for _, row := range c.Segments {
		seg, err := load(row)
		if err != nil {
			readErr = err
			break
		}
		segs = append(segs, filter.Apply(seg))
	}
	all, shrink, err := reader.DecodeMessages(p, segs, c.Next, c.End, budget)
	if err == nil && len(all) == 0 {
		err = readErr
	}
	if err != nil {
		return nil, nil, fmt.Errorf("pop: %w", err)
	}
	if shrink || readErr != nil { // deliver the decoded prefix first
		return nil, nil, &shrinkError{[]*catalog.Partition{p}, max(1, len(all))}
	}
	if n := uniqueIDs(all); acked && n < len(all) {
		return nil, nil, &shrinkError{[]*catalog.Partition{p}, int(all[n].Offset - c.Next)}
	}
	next, msgs := c.Next, all[:0]
	for _, m := range all {
		for ; next < m.Offset; next++ {
			holes = append(holes, next)
		}
		next = m.Offset + 1
		if _, done := slices.BinarySearch(c.Acked, m.Offset); !done {
			m.DeliveryCount, m.ExpiredLeases = c.DeliveryCount(m.Offset), c.ExpiredLeases(m.Offset)
			msgs = append(msgs, m)
		}
	}
	end := c.End
	if len(all) == 0 {
		end, err = nextMessage(segs, c.End)
		if err != nil {
			return nil, nil, fmt.Errorf("pop: %w", err)
		}
		end--
	}
	for ; next <= end; next++ {
		holes = append(holes, next)
	}
	return msgs, holes, nil
}

// uniqueIDs returns how many messages come before the first repeated id. An ack names its message by id, so a
// batch ends there.
func uniqueIDs(msgs []queentype.StoredMessage) int {
	if len(msgs) > 1 {
		var ids record.IDSet
		for i := range msgs {
			if !ids.Add(msgs[i].TransactionID, 0) {
				return i
			}
		}
	}
	return len(msgs)
}

// shrinkError reports that a claim must be retried with fewer messages.
type shrinkError struct {
	parts []*catalog.Partition // partitions to claim again
	batch int                  // new batch size; 0 keeps the current size
}

func (e *shrinkError) Error() string { return "claim is too large for one response" }

// nextMessage returns the offset of the first message past after, or the end of segs.
// Filtered segments end at the last stable offset, so it never skips an undecided record.
func nextMessage(segs []*segment.Segment, after int64) (int64, error) {
	next := after + 1
	for _, s := range segs {
		found := false
		if err := s.Messages(next, 1, func(m queentype.StoredMessage) bool {
			next, found = m.Offset, true
			return false
		}); err != nil || found {
			return next, err
		}
		next = max(next, s.End+1)
	}
	return next, nil
}
