package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/store/delay"
)

const (
	// shareBatchBytes is the Java producer's default batch size. Members acquire whole batches,
	// so franz-go's 1 MB would give one member all the locks of a partition.
	shareBatchBytes = 16 << 10
	// ShareFetchMaxWait is short because a member's acknowledgements queue behind its waiting fetch.
	ShareFetchMaxWait = 50 * time.Millisecond
	shareJoinTimeout  = time.Minute
)

// Share is the side on which the members of a share group consume and accept a backlog. The
// backlog is refilled before each round, and a round ends early if it runs out.
type Share struct {
	*Kafka
	Members int
	Backlog int64         // records
	Take    int           // records per fetch, rounded up to the end of a batch
	Work    time.Duration // pause per record

	members  []*kgo.Client
	produced int64
	consumed atomic.Int64 // first deliveries
}

// Name identifies the side in the report.
func (s *Share) Name() string { return fmt.Sprintf("%s, share group of %d", s.Kafka.Name(), s.Members) }

// Clients returns the number of members.
func (s *Share) Clients() int { return s.Members }

// Prepare creates the topic and a group of the same name, and waits for its assignments.
func (s *Share) Prepare(ctx context.Context) error {
	if err := s.Kafka.Prepare(ctx); err != nil {
		return err
	}
	for _, p := range s.producers {
		cl, err := kgo.NewClient(append(p.client.Opts(), kgo.ProducerBatchMaxBytes(int32(max(shareBatchBytes, s.Payload.Size()+512))))...)
		if err != nil {
			return err
		}
		p.client.Close()
		p.client = cl
	}
	if err := s.configure(ctx, kmsg.IncrementalAlterConfigOpSet); err != nil {
		return fmt.Errorf("configure a share group: %w", err)
	}
	for range s.Members {
		cl, err := kgo.NewClient(append(s.common(), kgo.ShareGroup(s.Topic), kgo.ConsumeTopics(s.Topic),
			kgo.ShareMaxRecords(int32(s.Take)), kgo.FetchMaxWait(ShareFetchMaxWait), kgo.FetchMaxBytes(fetchBytes))...)
		if err != nil {
			return err
		}
		s.members = append(s.members, cl)
	}
	return s.awaitAssignments(ctx)
}

// configure sets or deletes the group's configs. The limits are the highest that Apache Kafka allows.
func (s *Share) configure(ctx context.Context, op kmsg.IncrementalAlterConfigOp) error {
	req := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: s.Topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Op: op, Name: "share.auto.offset.reset", Value: new("earliest")},
			{Op: op, Name: "share.partition.max.record.locks", Value: new("4000")},
			{Op: op, Name: "share.record.lock.duration.ms", Value: new("60000")},
		},
	}}}
	resp, err := req.RequestWith(ctx, s.producers[0].client)
	if err != nil {
		return err
	}
	for _, r := range resp.Resources {
		err = kerr.ErrorForCode(r.ErrorCode)
	}
	return err
}

func (s *Share) awaitAssignments(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, shareJoinTimeout)
	defer cancel()
	for {
		resp, err := (&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{s.Topic}}).RequestWith(ctx, s.producers[0].client)
		if kerr.IsRetriable(err) && ctx.Err() == nil { // a new cluster has no coordinator yet
			delay.Sleep(ctx, ShareFetchMaxWait)
			continue
		}
		if err != nil {
			return fmt.Errorf("wait for %d members to join the share group: %w", s.Members, err)
		}
		for _, g := range resp.Groups {
			if len(g.Members) == s.Members && !slices.ContainsFunc(g.Members, func(m kmsg.ShareGroupDescribeResponseGroupMember) bool {
				return len(m.Assignment.TopicPartitions) == 0
			}) {
				return nil
			}
		}
		delay.Sleep(ctx, ShareFetchMaxWait)
	}
}

// Round refills the backlog and consumes it. It has no warm-up, which could use up the backlog.
func (s *Share) Round(ctx context.Context, t Times, m *Meter) error {
	missing := s.Backlog - (s.produced - s.consumed.Load())
	if err := s.fill(ctx, missing*int64(s.Payload.Size())); err != nil {
		return fmt.Errorf("fill topic: %w", err)
	}
	s.produced += missing
	return s.consume(ctx, t.Duration, s.Work, m)
}

func (s *Share) consume(ctx context.Context, limit, pause time.Duration, m *Meter) error {
	polling, stop := context.WithDeadline(ctx, m.Begin(time.Now(), Times{Duration: limit}))
	defer stop()
	defer func() { m.endEarly(time.Now()) }()
	return each(ctx, s.Members, func(_ context.Context, i int) error {
		defer stop()
		for polling.Err() == nil && s.consumed.Load() < s.produced {
			asked, n := time.Now(), 0
			fetches := s.members[i].PollFetches(polling)
			if err := fetches.Err(); err != nil && polling.Err() == nil {
				return fmt.Errorf("share fetch: %w", err)
			}
			for r := range fetches.RecordsAll() {
				if r.DeliveryCount() == 1 {
					n++
				}
			}
			delay.Sleep(polling, time.Duration(n)*pause)
			s.members[i].MarkAcks(kgo.AckAccept)
			s.consumed.Add(int64(n))
			m.Shard(i).Answered(asked, time.Now(), n, n*s.Payload.Size())
		}
		return nil
	})
}

// Verify checks the topic's records, and that the group receives each for the first time once.
func (s *Share) Verify(ctx context.Context) (Verified, error) {
	v, err := s.Kafka.Verify(ctx)
	if err == nil {
		err = s.consume(ctx, DurationMax, 0, NewMeter(s.Members))
	}
	v.Read = s.consumed.Load()
	return v, err
}

// Close deletes the group, its configs and the topic.
func (s *Share) Close(ctx context.Context) (err error) {
	for _, cl := range s.members {
		cl.Close()
	}
	if len(s.members) > 0 {
		_, err = s.admin.DeleteGroup(ctx, s.Topic)
		if err != nil {
			err = fmt.Errorf("delete group %s: %w", s.Topic, err)
		}
		err = errors.Join(err, s.configure(ctx, kmsg.IncrementalAlterConfigOpDelete))
	}
	s.members = nil
	return errors.Join(err, s.Kafka.Close(ctx))
}
