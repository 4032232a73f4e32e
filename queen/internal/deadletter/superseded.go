package deadletter

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/internal/segment"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// ErrSuperseded means that a replay could overwrite a newer record of a compacted topic.
var ErrSuperseded = fmt.Errorf("%w: the topic is compacted", model.ErrPolicy)

// errUndecided means that the newer record may still be aborted.
var errUndecided = fmt.Errorf("%w: the topic is compacted and has an open transaction", model.ErrUnavailable)

// hasNewer reports whether keyIndex.check refused a dead letter, as opposed to failing.
func hasNewer(err error) bool { return errors.Is(err, ErrSuperseded) || errors.Is(err, errUndecided) }

const scanBytes = 4 << 20 // read in one query

// keyIndex finds the newest record of the keys of some dead letters. It reads each part of a
// partition once. It is not safe for concurrent use.
type keyIndex struct {
	db    *store.DB
	queue *catalog.Queue
	scans map[int64]*keyScan // by partition id
}

// keyScan is the progress in one partition.
type keyScan struct {
	newest map[string]keyRecord
	next   int64 // the first offset not read
	stable int64 // the last stable offset of the latest read
	epoch  int32 // of the database; 0 before the first read
	err    error // of a failed read, which is not repeated for each dead letter
}

type keyRecord struct {
	offset   int64 // -1 if the key was not seen
	storedAt time.Time
	unstable bool // at or above the last stable offset
}

func newKeyIndex(db *store.DB, queue *catalog.Queue, letters []queentype.DeadLetter) *keyIndex {
	x := &keyIndex{db: db, queue: queue, scans: map[int64]*keyScan{}}
	watch := func(partition int64, key []byte, from int64) {
		if x.scans[partition] == nil {
			x.scans[partition] = &keyScan{newest: map[string]keyRecord{}, next: from}
		}
		s := x.scans[partition]
		s.newest[string(key)], s.next = keyRecord{offset: -1}, min(s.next, from)
	}
	for i := range letters {
		if m := &letters[i].Message; m.Key != nil {
			watch(m.PartitionID, m.Key, m.Offset)
			for _, p := range x.otherPartitions(m) {
				watch(p.ID, m.Key, 0)
			}
		}
	}
	return x
}

// otherPartitions returns the partitions that a message's key has moved between as the topic grew.
func (x *keyIndex) otherPartitions(m *queentype.StoredMessage) []*catalog.Partition {
	parts := writer.KeyPartitions(x.queue, m.Key)
	own := slices.IndexFunc(parts, func(p *catalog.Partition) bool { return p.ID == m.PartitionID })
	if own < 0 {
		return nil // the producer chose by another rule
	}
	return slices.Delete(parts, own, own+1)
}

// check returns ErrSuperseded or errUndecided unless m is the newest record of its key. end is the
// end offset of m's partition, for which that holds.
func (x *keyIndex) check(ctx context.Context, m *queentype.StoredMessage) (end int64, err error) {
	const advice = "purge the dead letter, or force the replay"
	newer := func(partition string, r keyRecord) error {
		kind, fix := ErrSuperseded, advice
		if r.unstable {
			kind, fix = errUndecided, "retry when the transaction has ended"
		}
		return fmt.Errorf("%w, and key %.100q has a newer record at offset %d of partition %q; %s", kind, m.Key, r.offset, partition, fix)
	}
	if r := x.scans[m.PartitionID].newest[string(m.Key)]; r.offset > m.Offset {
		return 0, newer(m.Partition, r) // known without a query
	}
	for _, p := range x.otherPartitions(m) {
		if r, err := x.newest(ctx, p.ID, m.Key); err != nil {
			return 0, err
		} else if r.storedAt.After(m.CreatedAt) {
			return 0, newer(p.Name, r)
		}
	}
	switch r, err := x.newest(ctx, m.PartitionID, m.Key); {
	case err != nil:
		return 0, err
	case r.offset > m.Offset:
		return 0, newer(m.Partition, r)
	case r.offset < m.Offset && m.Value != nil: // a tombstone may have come and gone
		return 0, fmt.Errorf("%w, and key %.100q has since been deleted; %s", ErrSuperseded, m.Key, advice)
	}
	return x.scans[m.PartitionID].next, nil
}

// newest reads a partition to its end, and returns the last record of a key.
func (x *keyIndex) newest(ctx context.Context, partition int64, key []byte) (keyRecord, error) {
	s := x.scans[partition]
	if s == nil || s.newest[string(key)] == (keyRecord{}) {
		return keyRecord{}, errChanged
	}
	for end := int64(math.MaxInt64); s.next < end && s.err == nil; {
		var now int64
		now, s.err = s.advance(ctx, x.db, partition)
		end = min(end, now)
	}
	return s.newest[string(key)], s.err
}

var errChanged = fmt.Errorf("%w: the topic or the database changed during the replay; retry", model.ErrUnavailable)

// advance reads the next segments and returns the log end offset. Records beyond the last stable
// offset count, because they may yet commit.
func (s *keyScan) advance(ctx context.Context, db *store.DB, partition int64) (end int64, err error) {
	span := []store.ReadSpan{{Partition: partition, Offset: s.next, MaxBytes: scanBytes}}
	got, err := db.ReadCommitted(ctx, span, scanBytes)
	if err == nil && len(got[0].Segments) == 0 && s.next < got[0].NextOffset {
		got, err = db.Read(ctx, span, scanBytes)
	}
	if err != nil {
		return 0, dbcall.Wrap("look for newer records", err)
	}
	read := &got[0]
	if !read.Found || s.epoch != 0 && s.epoch != read.Incarnation {
		return 0, errChanged
	}
	s.epoch, s.stable = read.Incarnation, read.LastStable
	switch {
	case s.next < read.LogStart:
		s.next = read.LogStart
	case len(read.Segments) == 0:
		s.next = read.NextOffset
	}
	for _, row := range read.Segments {
		seg, err := segment.NewFilter(read.NextOffset, read.Aborted).Load(row)
		if err != nil {
			return 0, err
		}
		if err := seg.Messages(s.next, math.MaxInt, s.observe); err != nil {
			return 0, err
		}
		s.next = row.End + 1
	}
	return read.NextOffset, nil
}

func (s *keyScan) observe(m queentype.StoredMessage) bool {
	if _, watched := s.newest[string(m.Key)]; watched && m.Key != nil {
		s.newest[string(m.Key)] = keyRecord{m.Offset, m.CreatedAt, m.Offset >= s.stable}
	}
	return true
}
