//go:build long

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/chaos/sharecheck"
)

const (
	kafkaGroup, httpGroup = "kafka-workers", "http-workers"
	shareLock             = 2 * time.Second
	sharePause            = 150 * time.Millisecond
	shareCallText         = "share_" // part of the text of the SQL calls that acquire and acknowledge
)

// job is a record as one group sees it. The tags are those of popped messages and dead letters.
type job struct {
	Group     string `json:"consumerGroup"`
	Partition int32  `json:"partition,string"`
	Offset    int64  `json:"offset"`
}

// workQueue is a topic that a share group and an unordered HTTP group consume.
type workQueue struct {
	*scenario
	topic string

	mu        sync.Mutex
	history   map[job][]sharecheck.Delivery
	confirmed map[string]int // acknowledgements by group since the last advance
	advances  int
}

func shareFaults(s *Site, longest time.Duration) []Fault {
	return []Fault{
		{"lose the result of a share call", func(ctx context.Context, r *rand.Rand) error {
			drop := func(p *Proxy, _ string) *Held { return p.DropReplyOfNext(shareCallText) }
			return s.trapCalls(ctx, r, longest, drop, func(ctx context.Context, h *Held) { _ = h.Done(ctx) })
		}},
		{"delay a share call past its retry", func(ctx context.Context, r *rand.Rand) error {
			hold := func(p *Proxy, _ string) *Held { return p.HoldNext(shareCallText) }
			return s.trapCalls(ctx, r, longest, hold, func(ctx context.Context, h *Held) {
				if h.Caught(ctx) == nil && wait(ctx, r, 4*sharePause) {
					_ = h.Release(ctx)
				}
			})
		}},
	}
}

// startWorkQueue has consumers of both protocols accept, release, reject and abandon records. Under the light
// load, they accept everything.
func startWorkQueue(s *scenario) workload {
	q := &workQueue{scenario: s, topic: "jobs", history: map[job][]sharecheck.Delivery{}, confirmed: map[string]int{}}
	s.createTopic(q.topic, stagePartitions, nil, nil)
	s.configureShareGroup(kafkaGroup, 3, shareLock)
	member := s.kafka(kgo.ShareGroup(kafkaGroup), kgo.ConsumeTopics(q.topic), kgo.ShareMaxRecords(5), kgo.FetchMaxWait(200*time.Millisecond))
	steps := []func(context.Context, *rand.Rand){func(ctx context.Context, r *rand.Rand) { q.poll(ctx, r, member) }}
	for i, n := range slices.Repeat(s.site.Nodes, 2) {
		raw := s.newShareConsumer(kafkaGroup, fmt.Sprint("member-", i), q.topic, stagePartitions, kgo.SeedBrokers(n.Kafka.Addr()))
		steps = append(steps, func(ctx context.Context, r *rand.Rand) { q.fetch(ctx, r, raw) }, q.popAndAck)
	}
	s.write(sharePause, q.pushBatch)
	for _, step := range steps {
		s.consume(sharePause, func(r *rand.Rand) error { step(s.ctx, r); return nil })
	}
	return workload{faults: shareFaults(s.site, s.longest), progress: q.progress, check: func() (summary string, err error) {
		// Waiting cannot hide a violation, because the history and the dead letters only grow.
		err = s.eventually(func() (err error) { summary, err = q.check(s.ctx); return err })
		return summary, err
	}}
}

// progress rises each time both groups have confirmed ten more acknowledgements.
func (q *workQueue) progress() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	if min(q.confirmed[kafkaGroup], q.confirmed[httpGroup]) >= 10 {
		clear(q.confirmed)
		q.advances++
	}
	return q.advances
}

// check returns an error unless every record in the log has finished correctly in both groups.
func (q *workQueue) check(ctx context.Context) (summary string, _ error) {
	admin, err := kadm.NewOptClient(q.site.onlyAt(q.site.Nodes[0].Kafka.Addr())...)
	if err != nil {
		return "", err
	}
	defer admin.Close()
	ends, err := admin.ListEndOffsets(ctx, q.topic)
	unfinished, sqlErr := q.queryInt(`SELECT count(*) FROM queen.share_ranges WHERE group_name IN ($1, $2)`, kafkaGroup, httpGroup)
	letters, deadErr := deadLetters[job](q.scenario, q.topic)
	if err := errors.Join(err, ends.Error(), sqlErr, deadErr); err != nil {
		return "", err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	dead := map[job]int{}
	for _, j := range letters {
		dead[j]++
	}
	var found []string
	records := int64(0)
	for p := range int32(stagePartitions) {
		records += ends[q.topic][p].Offset
		for offset := range ends[q.topic][p].Offset {
			for _, j := range []job{{kafkaGroup, p, offset}, {httpGroup, p, offset}} {
				for _, violation := range sharecheck.Check(q.history[j], dead[j]) {
					found = append(found, fmt.Sprintf("%+v: %s: %v", j, violation, q.history[j]))
				}
			}
		}
	}
	if unfinished > 0 || records == 0 {
		err = fmt.Errorf("%d records, with %d unfinished ranges", records, unfinished)
	}
	return fmt.Sprintf("%d records, %d dead letters", records, len(dead)), errors.Join(err, violations(found))
}
