package reader

import (
	"math"
	"slices"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

// DecodeBudget limits the decoded size of one response, since a compressed batch of a few
// KB can expand to 64 MiB. The first message always fits. Used is the number of bytes
// decoded so far.
type DecodeBudget struct{ left, Used int }

// decodeBytesMin is the limit of a response that has reserved little.
const decodeBytesMin = 64 << 10

// NewDecodeBudget returns the budget for a response that has reserved held bytes.
func NewDecodeBudget(held int) *DecodeBudget { return &DecodeBudget{left: max(held/2, decodeBytesMin)} }

// take charges m to the budget and reports whether it fits.
func (u *DecodeBudget) take(m *queentype.StoredMessage) bool {
	n := record.EncodedSize(m)
	if n > u.left && u.Used > 0 {
		u.left = 0 // reject later messages too, to avoid a gap
		return false
	}
	u.left -= n
	u.Used += max(n, 1)
	return true
}

// spent reports whether the budget is exhausted.
func (u *DecodeBudget) spent() bool { return u.left <= 0 && u.Used > 0 }

// messageBytes is about the size of a StoredMessage without its contents.
const messageBytes = 256

// countMessages returns at least the number of messages with offsets in [from, to].
func countMessages(segs []*segment.Segment, from, to int64) (n int) {
	for _, seg := range segs {
		for i := range seg.Batches {
			b := &seg.Batches[i]
			n += int(max(min(int64(b.Entry.Records), min(b.Last(), to)-max(b.Base, from)+1), 0))
		}
	}
	return n
}

// DecodeMessages decodes the messages of segs with offsets in [from, to]. cut reports that
// it stopped early, at the budget or at unreadable data. Unreadable data is an error only
// if no message precedes it.
func DecodeMessages(p *catalog.Partition, segs []*segment.Segment, from, to int64, budget *DecodeBudget) (out []queentype.StoredMessage, cut bool, err error) {
	out = slices.Grow(out, min(countMessages(segs, from, to), max(budget.left, 0)/messageBytes))
	for _, seg := range segs {
		past := false
		err := seg.Messages(from, math.MaxInt, func(m queentype.StoredMessage) bool {
			past = m.Offset > to
			if past {
				return false
			}
			cut = !budget.take(&m)
			if cut {
				return false
			}
			m.Partition, m.PartitionID = p.Name, p.ID
			out = append(out, m)
			return true
		})
		if err != nil && len(out) > 0 {
			return out, true, nil
		}
		if err != nil {
			return nil, false, err
		}
		if cut || past {
			break
		}
	}
	return out, cut, nil
}
