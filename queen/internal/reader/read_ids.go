package reader

import (
	"context"
	"fmt"
	"math"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// idReadBytes is how much ReadIDs first reads for each offset that it needs. No read exceeds idReadBytesMax.
const idReadBytes, idReadBytesMax = 4 << 10, 32 << 20

// idFirstReadMax limits the first read, which could go far beyond a range of small messages. The later
// reads are sized by the messages of the one before.
const idFirstReadMax = 1 << 20

// ReadIDs returns the ids, offsets and times of the committed messages in ascending offset ranges.
func (rd *Reader) ReadIDs(ctx context.Context, partition int64, ranges [][2]int64) (msgs []queentype.StoredMessage, _ error) {
	err := rd.ScanIDs(ctx, partition, ranges, func(m queentype.StoredMessage) {
		msgs = append(msgs, queentype.StoredMessage{TransactionID: slices.Clone(m.TransactionID), Offset: m.Offset, CreatedAt: m.CreatedAt})
	})
	return msgs, err
}

// ScanIDs is ReadIDs for a caller that need not keep the ids. A message is valid only during the call of each.
func (rd *Reader) ScanIDs(ctx context.Context, partition int64, ranges [][2]int64, each func(queentype.StoredMessage)) error {
	var at int64
	// seek moves at to the first wanted offset from an offset on, and reports whether there is one.
	seek := func(offset int64) bool {
		for ; len(ranges) > 0; ranges = ranges[1:] {
			at = max(offset, ranges[0][0])
			if at <= ranges[0][1] {
				return true
			}
		}
		return false
	}
	perOffset, sizeMax := int64(idReadBytes), int64(idFirstReadMax)
	for seek(at) {
		size := int(min((ranges[0][1]-at+1)*perOffset, sizeMax))
		got, err := rd.db.ReadCommitted(ctx, []store.ReadSpan{{Partition: partition, Offset: at, MaxBytes: size}}, size)
		if err != nil {
			return dbcall.Wrap("resolve ids", err)
		}
		if at < got[0].LogStart {
			at = got[0].LogStart
			continue
		}
		if len(got[0].Segments) == 0 {
			break
		}
		filter := segment.NewFilter(got[0].LastStable, got[0].Aborted)
		var read int64
		for _, row := range got[0].Segments {
			read += int64(row.Size)
			perOffset, sizeMax = read/(row.End-got[0].Segments[0].Base+1)+1, idReadBytesMax
			s, err := filter.Load(row)
			if err != nil {
				return err
			}
			err = s.Messages(at, math.MaxInt, func(m queentype.StoredMessage) bool {
				if seek(m.Offset) && at == m.Offset {
					each(m)
				}
				return seek(m.Offset + 1)
			})
			if err != nil {
				return fmt.Errorf("resolve ids: %w", err)
			}
			if !seek(row.End + 1) {
				break
			}
		}
	}
	return nil
}
