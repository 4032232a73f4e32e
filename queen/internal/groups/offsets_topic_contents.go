package groups

import (
	"context"
	"encoding/binary"
	"maps"

	"github.com/zeebo/xxh3"

	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

const readBytes = 1 << 20

// contents summarizes the latest record of each key in the topic.
type contents struct {
	partition     queentype.PartitionRef // by topic id
	databaseEpoch int32
	end           int64 // the log has been read up to this offset
	keys          map[string]latest
}

type latest struct {
	offset    int64
	timestamp int64  // in milliseconds
	hash      uint64 // of the value
}

// readToEnd adds the new records. It drops the keys whose record was deleted, so that they are written again.
func (c *contents) readToEnd(ctx context.Context, rd *reader.Reader) error {
	for {
		results, err := rd.Read(ctx, queentype.ReadRequest{
			Items:    []queentype.ReadItem{{Partition: c.partition, Offset: c.end, MaxBytes: readBytes, CurrentEpoch: -1, LastFetchedEpoch: -1}},
			MaxBytes: readBytes,
		})
		if err != nil {
			return err
		}
		got, from := &results[0], c.end
		err = c.add(got)
		got.Release()
		if err != nil {
			return err
		}
		if c.end >= got.HighWatermark || c.end == from {
			maps.DeleteFunc(c.keys, func(_ string, l latest) bool { return l.offset < got.LogStart })
			return nil
		}
	}
}

func (c *contents) add(got *queentype.ReadAnswer) error {
	if c.end < got.LogStart {
		c.end = got.LogStart
		return nil
	}
	for _, batch := range got.Batches {
		// Earlier releases let HTTP clients push to the topic. Their messages are left alone.
		if binary.BigEndian.Uint64(batch[record.BatchAtProducerID:]) == producerID {
			err := record.Each(batch, segment.StoredRecordsMax, func(r record.Record) error {
				if r.Value == nil {
					delete(c.keys, string(r.Key))
				} else {
					c.keys[string(r.Key)] = latest{int64(binary.BigEndian.Uint64(batch)) + int64(r.OffsetDelta), r.Timestamp, xxh3.Hash(r.Value)}
				}
				return nil
			})
			if err != nil {
				return err
			}
		}
		c.end = record.LastOffset(batch) + 1
	}
	return got.Err
}
