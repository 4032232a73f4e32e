package kafkaread

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	readUncommitted = 0
	readCommitted   = 1

	latestOffset   = -1
	earliestOffset = -2
)

type partitionKey struct {
	topic  string
	number int32
}

func (p Partition) key() partitionKey { return partitionKey{p.Topic, p.Number} }

// Extent holds the offsets of a partition's log.
type Extent struct {
	Start  int64
	Stable int64 // the first offset of an open transaction, or else End
	End    int64 // the high watermark
	Err    error
}

// Extents returns the extent of each partition.
func (c *Cluster) Extents(ctx context.Context, partitions []Partition) []Extent {
	// In this order, Start <= End and Stable <= End hold in a growing log.
	starts := c.listOffsets(ctx, partitions, earliestOffset, readUncommitted)
	stables := c.listOffsets(ctx, partitions, latestOffset, readCommitted)
	ends := c.listOffsets(ctx, partitions, latestOffset, readUncommitted)
	extents := make([]Extent, len(partitions))
	for i := range extents {
		extents[i] = Extent{
			Start: starts[i].Offset, Stable: max(starts[i].Offset, stables[i].Offset), End: ends[i].Offset,
			Err: cmp.Or(starts[i].Err, stables[i].Err, ends[i].Err),
		}
	}
	return extents
}

// EpochOffset is an offset with its leader epoch. Both are -1 if the broker does not know them.
type EpochOffset struct {
	Epoch  int32
	Offset int64
	Err    error
}

func (c *Cluster) listOffsets(ctx context.Context, partitions []Partition, timestamp int64, isolation int8) []EpochOffset {
	return askLeaders(partitions, func(leader int, indexes []int, found map[partitionKey]EpochOffset) error {
		req := kmsg.NewPtrListOffsetsRequest()
		req.IsolationLevel = isolation
		for _, i := range indexes {
			p := partitions[i]
			if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
				req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
			}
			t := &req.Topics[len(req.Topics)-1]
			t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: p.Number, CurrentLeaderEpoch: p.LeaderEpoch, Timestamp: timestamp})
		}
		resp, err := req.RequestWith(ctx, c.client.Broker(leader))
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				found[partitionKey{t.Topic, p.Partition}] = EpochOffset{p.LeaderEpoch, p.Offset, kerr.ErrorForCode(p.ErrorCode)}
			}
		}
		return nil
	})
}

// EpochEnds returns for each partition the newest epoch in its log that is at most epochs[i], and
// the offset at which that epoch ends.
func (c *Cluster) EpochEnds(ctx context.Context, partitions []Partition, epochs []int32) []EpochOffset {
	return askLeaders(partitions, func(leader int, indexes []int, found map[partitionKey]EpochOffset) error {
		req := kmsg.NewPtrOffsetForLeaderEpochRequest()
		req.ReplicaID = -1
		for _, i := range indexes {
			p := partitions[i]
			if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
				req.Topics = append(req.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: p.Topic})
			}
			t := &req.Topics[len(req.Topics)-1]
			t.Partitions = append(t.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: p.Number, CurrentLeaderEpoch: p.LeaderEpoch, LeaderEpoch: epochs[i]})
		}
		resp, err := req.RequestWith(ctx, c.client.Broker(leader))
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				found[partitionKey{t.Topic, p.Partition}] = EpochOffset{p.LeaderEpoch, p.EndOffset, kerr.ErrorForCode(p.ErrorCode)}
			}
		}
		return nil
	})
}

// askLeaders calls ask for all leaders at once, with the indexes of their partitions. The
// partitions of a topic must be adjacent.
func askLeaders(partitions []Partition, ask func(leader int, indexes []int, found map[partitionKey]EpochOffset) error) []EpochOffset {
	results := make([]EpochOffset, len(partitions))
	byLeader := make(map[int32][]int)
	for i, p := range partitions {
		if p.Leader < 0 {
			results[i].Err = kerr.LeaderNotAvailable
		} else {
			byLeader[p.Leader] = append(byLeader[p.Leader], i)
		}
	}
	var wg sync.WaitGroup
	for leader, indexes := range byLeader {
		wg.Go(func() {
			found, missing := make(map[partitionKey]EpochOffset, len(indexes)), errNoResponse
			if err := ask(int(leader), indexes, found); err != nil {
				missing = fmt.Errorf("broker %d: %w", leader, err)
			}
			for _, i := range indexes {
				var ok bool
				results[i], ok = found[partitions[i].key()]
				if !ok {
					results[i].Err = missing
				}
			}
		})
	}
	wg.Wait()
	return results
}
