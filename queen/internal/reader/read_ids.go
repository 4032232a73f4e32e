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

// idSharedReadBytes limits a read of several partitions, unless one of them needs more.
const idSharedReadBytes = 8 << 20

// ReadIDs returns the ids, offsets and times of the committed messages in ascending offset ranges.
func (rd *Reader) ReadIDs(ctx context.Context, partition int64, ranges [][2]int64) (msgs []queentype.StoredMessage, _ error) {
	err := rd.ScanIDs(ctx, partition, ranges, func(m queentype.StoredMessage) {
		msgs = append(msgs, queentype.StoredMessage{TransactionID: slices.Clone(m.TransactionID), Offset: m.Offset, CreatedAt: m.CreatedAt})
	})
	return msgs, err
}

// ScanIDs is ReadIDs for a caller that need not keep the ids. A message is valid only during the call of each.
func (rd *Reader) ScanIDs(ctx context.Context, partition int64, ranges [][2]int64, each func(queentype.StoredMessage)) error {
	return rd.ScanManyIDs(ctx, []*IDScan{{Partition: partition, Ranges: ranges, Each: each}})
}

// IDScan holds the arguments of ScanIDs for one partition, and its progress.
type IDScan struct {
	Partition int64
	Ranges    [][2]int64
	Each      func(queentype.StoredMessage)

	at        int64
	perOffset int64 // bytes, in the latest read; 0 before the first
}

// ScanManyIDs is ScanIDs for several partitions. They share queries, and their objects are read at once.
// It uses up the scans.
func (rd *Reader) ScanManyIDs(ctx context.Context, scans []*IDScan) error {
	for {
		scans = slices.DeleteFunc(scans, func(s *IDScan) bool { return !s.seek(s.at) })
		if len(scans) == 0 {
			return nil
		}
		spans, bytesMax := make([]store.ReadSpan, len(scans)), idSharedReadBytes
		for i, s := range scans {
			spans[i] = s.nextSpan()
			bytesMax = max(bytesMax, spans[i].MaxBytes)
		}
		reads, err := rd.db.Read(ctx, spans, bytesMax, true)
		if err != nil {
			return dbcall.Wrap("resolve ids", err)
		}
		crowded := anySegments(reads)
		for i, s := range scans {
			switch read := &reads[i]; {
			case s.at < read.LogStart:
				s.at = read.LogStart
			case len(read.Segments) > 0:
				if err := s.visit(read); err != nil {
					return err
				}
			case !crowded:
				s.Ranges = nil
			}
		}
	}
}

// seek moves to the first wanted offset from an offset on, and reports whether there is one.
func (s *IDScan) seek(offset int64) bool {
	for ; len(s.Ranges) > 0; s.Ranges = s.Ranges[1:] {
		s.at = max(offset, s.Ranges[0][0])
		if s.at <= s.Ranges[0][1] {
			return true
		}
	}
	return false
}

func (s *IDScan) nextSpan() store.ReadSpan {
	perOffset, sizeMax := s.perOffset, int64(idReadBytesMax)
	if perOffset == 0 {
		perOffset, sizeMax = idReadBytes, idFirstReadMax
	}
	return store.ReadSpan{Partition: s.Partition, Offset: s.at, MaxBytes: int(min((s.Ranges[0][1]-s.at+1)*perOffset, sizeMax))}
}

// visit passes on the wanted messages of a read.
func (s *IDScan) visit(read *store.SpanRead) error {
	filter := segment.NewFilter(read.LastStable, read.Aborted)
	var size int64
	for _, row := range read.Segments {
		size += int64(row.Size)
		s.perOffset = size/(row.End-read.Segments[0].Base+1) + 1
		seg, err := filter.Load(row)
		if err != nil {
			return err
		}
		err = seg.Messages(s.at, math.MaxInt, func(m queentype.StoredMessage) bool {
			if s.seek(m.Offset) && s.at == m.Offset {
				s.Each(m)
			}
			return s.seek(m.Offset + 1)
		})
		if err != nil {
			return fmt.Errorf("resolve ids: %w", err)
		}
		if !s.seek(row.End + 1) {
			break
		}
	}
	return nil
}
