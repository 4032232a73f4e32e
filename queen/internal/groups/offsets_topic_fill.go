package groups

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

const (
	// producerID need not be unique, because no client can write to the topic.
	producerID = 0
	keysMax    = 1_000_000 // a broker holds each in memory while the topic is read
	batchBytes = 512 << 10
	// segmentBytes is the part of the log that compaction spares. Each new reader reads it.
	segmentBytes = "4194304"
)

// fill runs one round.
func (svc *OffsetsTopic) fill(ctx context.Context, l *offsetsListener) error {
	q, err := svc.cfg.Catalog.Queue(ctx, queentype.QueueRef{Name: queentype.OffsetsTopic})
	if err != nil {
		return err
	}
	partition, epoch := queentype.PartitionRef{Queue: queentype.QueueRef{TopicID: q.Describe().TopicID}}, svc.cfg.Brokers.Cluster().Epoch
	if c := svc.contents; c == nil || c.partition != partition || c.databaseEpoch != epoch {
		svc.contents = &contents{partition: partition, databaseEpoch: epoch, keys: map[string]latest{}}
	}
	u := update{svc: svc, bytesMax: q.Describe().Options.MaxMessageBytes, current: map[string]bool{}}
	u.sequence, err = svc.nextSequence(ctx, partition) // first; see the package comment
	if err != nil {
		return err
	}
	if err := svc.contents.readToEnd(ctx, svc.cfg.Reader); err != nil {
		return err
	}
	if err := svc.compactIfNew(ctx, q); err != nil {
		return err
	}
	if err := svc.eachRecord(ctx, l, func(key, value []byte, repeat bool) error { return u.set(ctx, key, value, repeat) }); err != nil {
		return err
	}
	return u.finish(ctx)
}

// nextSequence ignores the producer's expiry, because appends are checked against its state until that is purged.
func (svc *OffsetsTopic) nextSequence(ctx context.Context, partition queentype.PartitionRef) (int32, error) {
	p, err := svc.cfg.Catalog.Partition(ctx, partition)
	if err != nil {
		return 0, err
	}
	producers, err := svc.cfg.DB.Producers(ctx, p.ID, math.MaxInt32, 1)
	if err != nil {
		return 0, dbcall.Wrap("list producers", err)
	}
	if len(producers) == 0 || producers[0].ID != producerID {
		return 0, nil
	}
	return (producers[0].LastSequence + 1) & math.MaxInt32, nil
}

// compactIfNew configures the topic before its first record, whichever release or client created it.
func (svc *OffsetsTopic) compactIfNew(ctx context.Context, q *catalog.Queue) error {
	if o := q.Describe().Options; svc.contents.end > 0 || o.CleanupCompact && o.Configs["segment.bytes"] != "" {
		return nil
	}
	_, err := svc.cfg.Admin.Configure(ctx, queentype.OffsetsTopic, queentype.OptionsPatch{
		Merge: true, Existing: true, CleanupCompact: new(true), CleanupDelete: new(false),
		Configs: map[string]*string{"cleanup.policy": new("compact"), "segment.bytes": new(segmentBytes)},
	})
	return err
}

// update appends the records of one round.
type update struct {
	svc      *OffsetsTopic
	bytesMax int             // of a batch
	sequence int32           // of the next batch
	current  map[string]bool // the keys that still exist
	pending  []*queentype.Message
	bytes    int   // of pending
	tooLarge error // about a record that was left out
}

// set notes that a key exists, and appends its value if that has changed. A nil value keeps the previous one.
// With repeat, it also appends an unchanged value after repeatEvery.
func (u *update) set(ctx context.Context, key, value []byte, repeat bool) error {
	if u.current[string(key)] {
		return nil // a Kafka group has the name that stands for the default group
	}
	if len(u.current) >= keysMax {
		return fmt.Errorf("%s is incomplete, because there are more than %d offsets and groups; delete unused groups", queentype.OffsetsTopic, keysMax)
	}
	u.current[string(key)] = true
	was, ok := u.svc.contents.keys[string(key)]
	due := repeat && time.Since(time.UnixMilli(was.timestamp)) >= u.svc.repeatEvery
	if value == nil || ok && was.hash == xxh3.Hash(value) && !due {
		return nil
	}
	return u.add(ctx, &queentype.Message{Key: key, Value: value})
}

func (u *update) add(ctx context.Context, m *queentype.Message) error {
	if size := record.NativeSize(m); size > u.bytesMax {
		u.tooLarge = fmt.Errorf("the record for group %q takes %d bytes; raise max.message.bytes of %s", groupOf(m.Key), size, queentype.OffsetsTopic)
		return nil
	}
	u.pending, u.bytes = append(u.pending, m), u.bytes+len(m.Key)+len(m.Value)
	if u.bytes < batchBytes {
		return nil
	}
	return u.flush(ctx)
}

// finish appends a tombstone for each key that is gone. They are sorted, so a group's offsets come before the group, as on Kafka.
func (u *update) finish(ctx context.Context) error {
	gone := maps.Clone(u.svc.contents.keys)
	maps.DeleteFunc(gone, func(key string, _ latest) bool { return u.current[key] })
	for _, key := range slices.Sorted(maps.Keys(gone)) {
		if err := u.add(ctx, &queentype.Message{Key: []byte(key)}); err != nil {
			return err
		}
	}
	if err := u.flush(ctx); err != nil {
		return err
	}
	return u.tooLarge
}

// flush returns ErrOutOfOrderSequence if another broker has written since the round began.
func (u *update) flush(ctx context.Context) error {
	for len(u.pending) > 0 {
		batch, n := record.AppendNativeBatch(nil, u.pending, time.Now().UnixMilli(), u.bytesMax)
		record.SetProducer(batch, queentype.ProducerID{ID: producerID}, u.sequence)
		stored, err := u.svc.cfg.Writer.AppendInternal(ctx, queentype.AppendItem{Partition: u.svc.contents.partition, Batch: batch}).Result(ctx)
		if err != nil {
			return err
		}
		if stored.CreatedAt.IsZero() { // taken for a resend of the other broker's batch, which had as many records
			return queentype.ErrOutOfOrderSequence
		}
		u.pending, u.sequence = u.pending[n:], (u.sequence+int32(n))&math.MaxInt32
	}
	u.bytes = 0
	return nil
}
