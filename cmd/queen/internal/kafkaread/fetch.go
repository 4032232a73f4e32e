package kafkaread

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Position is the place from which a partition is read.
type Position struct {
	Partition
	Offset int64
}

// Fetched is the response for one Position.
type Fetched struct {
	Extent
	offset int64
	raw    kmsg.FetchResponseTopicPartition
}

// NewFetched returns committed batches that were read from offset in another way.
func NewFetched(offset int64, batches []byte) *Fetched {
	return &Fetched{offset: offset, raw: kmsg.FetchResponseTopicPartition{RecordBatches: batches}}
}

// fetchByName is a request in the last version that has topic names. A cluster may support later
// versions and still have no topic ids, if its inter.broker.protocol.version is below 2.8.
type fetchByName struct{ *kmsg.FetchRequest }

// MaxVersion implements kmsg.Request.
func (fetchByName) MaxVersion() int16 { return 12 }

// Fetch reads partitions of one leader with read_committed, without waiting for new records. The
// first partition that has a batch gets it even if it exceeds the limits. A response without batches
// proves nothing: quotas, remote storage and the limits all cause it.
func (c *Cluster) Fetch(ctx context.Context, positions []Position, bytesMax, partitionBytesMax int) []Fetched {
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel, req.MaxBytes, req.SessionEpoch = readCommitted, int32(bytesMax), -1
	req.MinBytes, req.MaxWaitMillis = 0, 500 // the wait applies only to remote storage
	results := make([]Fetched, len(positions))
	index, names := make(map[partitionKey]int, len(positions)), make(map[TopicID]string)
	request := kmsg.Request(req)
	for i, p := range positions {
		if p.TopicID == (TopicID{}) {
			request = fetchByName{req}
		}
		index[p.key()], names[p.TopicID] = i, p.Topic
		results[i].offset = p.Offset
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: p.Topic, TopicID: p.TopicID})
		}
		rp := kmsg.NewFetchRequestTopicPartition()
		rp.Partition, rp.CurrentLeaderEpoch, rp.FetchOffset, rp.PartitionMaxBytes = p.Number, p.LeaderEpoch, p.Offset, int32(partitionBytesMax)
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, rp)
	}
	response, err := c.client.Broker(int(positions[0].Leader)).Request(ctx, request)
	resp, _ := response.(*kmsg.FetchResponse)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		for i := range results {
			results[i].Err = fmt.Errorf("broker %d: %w", positions[0].Leader, err)
		}
		return results
	}
	for _, t := range resp.Topics {
		if t.Topic == "" {
			t.Topic = names[t.TopicID]
		}
		for _, p := range t.Partitions {
			if i, ok := index[partitionKey{t.Topic, p.Partition}]; ok {
				results[i].raw = p
				results[i].Extent = Extent{Start: p.LogStartOffset, Stable: p.LastStableOffset, End: p.HighWatermark, Err: kerr.ErrorForCode(p.ErrorCode)}
			}
		}
	}
	return results
}

var decompressor = kgo.DefaultDecompressor()

// Records decodes the committed records from the requested offset up to the batch that reaches end,
// and returns the offset at which to continue. It shares no code with Batches for aborted
// transactions, so each checks the other.
func (f *Fetched) Records(end int64) (records []*kgo.Record, next int64, err error) {
	raw := f.raw
	raw.RecordBatches, err = upgrade(batchesBelow(raw.RecordBatches, end), f.offset)
	if err != nil {
		return nil, f.offset, err
	}
	got, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: f.offset, IsolationLevel: kgo.ReadCommitted()}, &raw, decompressor, nil)
	return got.Records, next, got.Err
}
