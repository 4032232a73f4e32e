package mirror

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/queen/client"
	"queenmq/store/delay"
)

const (
	// cursorBytesMax limits a fetch whose records are decoded, which multiplies their size.
	cursorBytesMax = 512 << 10
	// cursorTimeout limits the retries of one request.
	cursorTimeout = 30 * time.Second
)

// errLogMoved means that the log no longer holds the offset of a cursor.
var errLogMoved = errors.New("the log start has moved")

// partitionLog is one partition on one side.
type partitionLog interface {
	// read returns committed records from an offset on, and the offset at which to continue. It may
	// return some from end on.
	read(ctx context.Context, from, end int64) (records []*kgo.Record, next int64, err error)
	extent(ctx context.Context) (kafkaread.Extent, error)
}

// cursor reads the committed records of a partitionLog.
type cursor struct {
	side side
	partitionLog

	next, end int64
	records   []*kgo.Record // fetched, and not yet taken
}

// seek sets the range of offsets to read.
func (c *cursor) seek(from, end int64) { c.next, c.end, c.records = from, end, nil }

// peek returns the next record without taking it, or nil at the end.
func (c *cursor) peek(ctx context.Context) (*kgo.Record, error) {
	for len(c.records) == 0 && c.next < c.end {
		records, next, err := c.read(ctx, c.next, c.end)
		if err != nil {
			return nil, err
		}
		c.records, c.next = records, next
	}
	if len(c.records) == 0 || c.records[0].Offset >= c.end {
		return nil, nil
	}
	return c.records[0], nil
}

func (c *cursor) take() { c.records = c.records[1:] }

// decode is partitionLog.read for a response.
func decode(got *kafkaread.Fetched, from, end int64) ([]*kgo.Record, int64, error) {
	if errors.Is(got.Err, kerr.OffsetOutOfRange) {
		return nil, from, errLogMoved
	} else if got.Err != nil {
		return nil, from, got.Err
	}
	records, next, err := got.Records(end)
	if err == nil && next == from {
		err = fmt.Errorf("no records are returned from offset %d, although the log ends at %d", from, end)
	}
	return records, next, err
}

// kafkaLog is a partitionLog at a Kafka listener.
type kafkaLog struct {
	side    side
	cluster *kafkaread.Cluster
	at      kafkaread.Partition
}

func kafkaCursor(s side, cluster *kafkaread.Cluster, at kafkaread.Partition) cursor {
	return cursor{side: s, partitionLog: &kafkaLog{s, cluster, at}}
}

func (l *kafkaLog) fetch(ctx context.Context, offset int64) *kafkaread.Fetched {
	return &l.cluster.Fetch(ctx, []kafkaread.Position{{Partition: l.at, Offset: offset}}, cursorBytesMax, cursorBytesMax)[0]
}

func (l *kafkaLog) read(ctx context.Context, from, end int64) (records []*kgo.Record, next int64, err error) {
	err = l.retry(ctx, func() (err error) {
		records, next, err = decode(l.fetch(ctx, from), from, end)
		return err
	})
	return records, next, err
}

// firstAnchor returns the first record of any kind from an offset on, or none if there is none below
// end. A fetch reads one segment, in which compaction may have left only batches without records.
func (l *kafkaLog) firstAnchor(ctx context.Context, from, end int64) (anchor kafkaread.Anchor, err error) {
	for anchor.IsZero() && from < end && err == nil {
		err = l.retry(ctx, func() error {
			got := l.fetch(ctx, from)
			anchor = got.FirstAnchor()
			if !anchor.IsZero() {
				return nil
			}
			_, next, err := decode(got, from, end) // it fails unless it advances
			from = max(from, next)
			return err
		})
	}
	return anchor, err
}

func (l *kafkaLog) extent(ctx context.Context) (e kafkaread.Extent, err error) {
	err = l.retry(ctx, func() error {
		e = l.cluster.Extents(ctx, []kafkaread.Partition{l.at})[0]
		return e.Err
	})
	return e, err
}

// retry repeats a request for a while, and follows the partition to a new leader.
func (l *kafkaLog) retry(ctx context.Context, request func() error) error {
	for start := time.Now(); ; {
		err := request()
		if err == nil || errors.Is(err, errLogMoved) {
			return err
		}
		if kafkaread.Denied(err) || ctx.Err() != nil || time.Since(start) > cursorTimeout {
			return fmt.Errorf("read partition %d on %s: %w", l.at.Number, l.side, err)
		}
		delay.Sleep(ctx, min(max(backoffMin, time.Since(start)), backoffMax))
		if topics, err := l.cluster.Topics(ctx, l.at.Topic); err == nil && len(topics) == 1 && topics[0].ID == l.at.TopicID && int(l.at.Number) < len(topics[0].Partitions) {
			l.at = topics[0].Partitions[l.at.Number]
		}
	}
}

// copiedLog is a partitionLog at Queen's HTTP API, which needs no access to its Kafka listener.
type copiedLog struct {
	queen *client.Client
	at    kafkaread.Partition
}

func (l copiedLog) read(ctx context.Context, from, end int64) ([]*kgo.Record, int64, error) {
	got, err := l.queen.MirrorBatches(ctx, l.at.Topic, l.at.Number, from)
	if err != nil {
		return nil, from, err
	}
	if from < got.LogStart || from >= got.End {
		return nil, from, errLogMoved
	}
	return decode(kafkaread.NewFetched(from, got.Batches), from, end)
}

func (l copiedLog) extent(ctx context.Context) (kafkaread.Extent, error) {
	state, err := l.queen.MirrorBatches(ctx, l.at.Topic, l.at.Number, beyondAnyLog)
	return kafkaread.Extent{Start: state.LogStart, Stable: state.End, End: state.End}, err
}

// beyondAnyLog is an offset at which Queen returns no records.
const beyondAnyLog = 1 << 62
