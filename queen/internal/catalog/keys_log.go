package catalog

import (
	"context"
	"hash/maphash"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/segment"
	"queenmq/store"
)

// A mirror and older releases store keys without recording their hash. For such a topic, the ends of its logs show it.

// Limits of the read for one topic.
const (
	logPartitionsRead = 16
	logOffsetsRead    = 128 // in each partition
	logBytesRead      = 256 << 10
)

// currentPlacement returns a topic's stored placement, or without one, the placement that its messages show.
func (k *KeyPlacer) currentPlacement(ctx context.Context, q *Queue, r *Routing) (placement, error) {
	if r.placed.hashes != 0 {
		return r.placed, nil
	}
	var rows []store.PartitionRow
	if err := k.cfg.Catalog.Retry(ctx, func(ctx context.Context) (err error) {
		rows, err = k.cfg.DB.Partitions(ctx, q.ID, 0, r.Count)
		return err
	}); err != nil {
		return placement{}, dbcall.Wrap("list partitions", err)
	}
	keys, read := logKeys{pushed: hashEvidence{hashes: allHashes}, produced: hashEvidence{hashes: allHashes}}, 0
	for _, row := range rows {
		p := q.Partition(int32(row.Number))
		if p == nil || row.NextOffset <= row.LogStart || read == logPartitionsRead {
			continue
		}
		read++
		from := max(row.LogStart, row.NextOffset-logOffsetsRead)
		segments, err := k.cfg.Segments(ctx, p, from, logBytesRead)
		if err != nil && (dbcall.IsAway(err) || ctx.Err() != nil) {
			return placement{}, err
		}
		// Damaged data or a failing object store must not stop the topic's writers, so the readable keys decide.
		for _, s := range segments {
			keys.add(s, from, r, p.Number)
		}
	}
	return keys.placement(r.Count, time.Now()), nil
}

// logKeys holds what stored keys show, by the kind of their writer.
type logKeys struct{ pushed, produced hashEvidence }

func (l *logKeys) add(s *segment.Segment, from int64, r *Routing, partition int32) {
	_ = s.Keys(from, func(key []byte, native bool) {
		if len(key) == 0 {
			return
		}
		e := &l.produced
		if native {
			e = &l.pushed
		}
		fit := KeyFit{routing: r, partition: partition, former: r.FormerCounts, hashes: e.hashes}
		fit.add(key)
		e.hashes = fit.hashes
		e.addKey(maphash.Bytes(keySeed, key))
	})
}

// placement keeps the pushed keys where they are. Where no hash fits, it keeps murmur2, by which older releases push.
func (l *logKeys) placement(count int, now time.Time) placement {
	p := placement{hashes: l.pushed.hashes, pushed: l.pushed.hashes != 0 && len(l.pushed.keys) > 0}
	if both := p.hashes & l.produced.hashes; both != 0 {
		p.hashes = both
		return p
	}
	if !p.pushed {
		p.hashes = byMurmur2
	}
	if uses := l.produced.shown(count); uses&p.hashes == 0 {
		return p.withStray(earlierWriters, uses, now)
	}
	return p.withStray(earlierWriters, 0, now)
}
