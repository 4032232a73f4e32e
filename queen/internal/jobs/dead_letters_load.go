package jobs

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Limits of one query for segments.
const (
	segmentsAtOnce     = 250
	segmentBytesAtOnce = 4 << 20
)

// loader finds the messages of a page of dead letters. It reads many segments with one query, and
// decodes each once for all its letters. It copies the messages, so that a page does not keep a
// whole segment in memory for each.
type loader struct {
	id        []byte // unless nil, only messages with this id are wanted
	rows      []store.DeadLetter
	letters   []queentype.DeadLetter // one per row
	states    []loadState            // one per row
	bytesLeft int                    // bytes left for messages that are decoded ahead of their row
}

type loadState uint8

const (
	unread loadState = iota
	loaded
	omitted // purged meanwhile, or with another id
)

// loadLetters returns the dead letters of rows that have the query's transaction id, if it names one.
// It stops before bytesMax, but returns at least one. read is the number of rows
// that it covers.
func (svc *DeadLetterQueue) loadLetters(ctx context.Context, q *queentype.DeadQuery, rows []store.DeadLetter, bytesMax int) (letters []queentype.DeadLetter, read int, _ error) {
	l := loader{id: q.TransactionID, rows: rows, letters: make([]queentype.DeadLetter, len(rows)), states: make([]loadState, len(rows)), bytesLeft: bytesMax}
	for i, r := range rows {
		l.letters[i] = queentype.DeadLetter{
			ID: r.ID, Queue: q.Queue, Group: queentype.DisplayGroup(r.Group), Failures: r.Failures, Reason: r.Reason, DiedAt: r.DiedAt, Lost: true,
			Message: queentype.StoredMessage{Offset: r.Offset, Partition: r.PartitionName, PartitionID: r.Partition},
		}
		if r.SegmentEnd < 0 {
			l.settle(i, nil)
		}
	}
	letters, left := []queentype.DeadLetter{}, bytesMax
	for i := range rows {
		if l.states[i] == unread {
			if err := l.loadFrom(ctx, svc.db, i); err != nil {
				return nil, 0, dbcall.Wrap("read a dead letter", err)
			}
		}
		if l.states[i] == omitted {
			continue
		}
		left -= letterSize(&l.letters[i])
		if left < 0 && len(letters) > 0 {
			return letters, i, nil
		}
		letters = append(letters, l.letters[i])
	}
	return letters, len(rows), nil
}

// loadFrom loads the first unread row, and as many later ones as the limits allow.
func (l *loader) loadFrom(ctx context.Context, db *store.DB, first int) error {
	keys, members := l.nextSegments(first)
	segments, err := db.DeadSegments(ctx, keys, segmentBytesAtOnce)
	for k, row := range segments {
		if k == 0 || l.bytesLeft > 0 {
			l.loadSegment(row, members[keys[k]])
		}
	}
	return err
}

// nextSegments returns the segments to read next, with the indexes of their unread rows. Once bytesLeft
// is used up, that is only the first row.
func (l *loader) nextSegments(first int) (keys []store.DeadSegmentKey, members map[store.DeadSegmentKey][]int) {
	members = map[store.DeadSegmentKey][]int{}
	for i := first; i < len(l.rows) && (i == first || l.bytesLeft > 0); i++ {
		key := store.DeadSegmentKey{Partition: l.rows[i].Partition, End: l.rows[i].SegmentEnd}
		if l.states[i] != unread || members[key] == nil && len(keys) == segmentsAtOnce {
			continue
		}
		if members[key] == nil {
			keys = append(keys, key)
		}
		members[key] = append(members[key], i)
	}
	return keys, members
}

// loadSegment settles the first of a segment's rows, and the others while bytes are left.
func (l *loader) loadSegment(row store.SegmentRow, members []int) {
	if row.End < 0 {
		for _, i := range members {
			l.states[i] = omitted
		}
		return
	}
	seg, err := segment.LoadRow(row)
	if err != nil {
		for _, i := range members {
			l.letters[i].LoadErr, l.states[i] = err, loaded
		}
		return
	}
	first := members[0]
	slices.SortFunc(members, func(a, b int) int { return cmp.Compare(l.rows[a].Offset, l.rows[b].Offset) })
	for len(members) > 0 && l.bytesLeft > 0 {
		members = l.decode(seg, members)
	}
	if l.states[first] == unread {
		l.decode(seg, []int{first})
	}
}

// decode settles one or more rows, which are in offset order, and returns the rest. It goes on
// while they have the same aborted transactions and lie in the same batch.
func (l *loader) decode(seg *segment.Segment, members []int) (rest []int) {
	head, aborted := members[0], l.rows[members[0]].Aborted()
	batchEnd := int64(math.MaxInt64)
	for i := range seg.Batches {
		if base := seg.Batches[i].Base; base > l.rows[head].Offset {
			batchEnd = base
			break
		}
	}
	n := 1
	for n < len(members) && l.rows[members[n]].Offset < batchEnd && slices.Equal(l.rows[members[n]].Aborted(), aborted) {
		n++
	}
	err := segment.NewFilter(seg.End+1, aborted).Apply(seg).Messages(l.rows[head].Offset, math.MaxInt, func(m queentype.StoredMessage) bool {
		for ; n > 0 && l.rows[members[0]].Offset <= m.Offset; members, n = members[1:], n-1 {
			if members[0] != head && l.bytesLeft <= 0 {
				n = 0
				break
			}
			l.settle(members[0], &m)
		}
		return n > 0
	})
	for _, i := range members[:n] {
		l.settle(i, nil)
		if err != nil {
			l.letters[i].LoadErr, l.states[i] = fmt.Errorf("read a dead letter: %w", err), loaded
		}
	}
	return members[n:]
}

// settle records the message of a row. The message is lost if m is nil or has another offset.
func (l *loader) settle(i int, m *queentype.StoredMessage) {
	letter := &l.letters[i]
	found := m != nil && m.Offset == letter.Message.Offset
	if l.id != nil && (!found || !bytes.Equal(m.TransactionID, l.id)) {
		l.states[i] = omitted
		return
	}
	l.states[i] = loaded
	if found {
		m.Partition, m.PartitionID = letter.Message.Partition, letter.Message.PartitionID
		letter.Message, letter.Lost = record.CloneMessage(*m), false
		l.bytesLeft -= letterSize(letter)
	}
}
