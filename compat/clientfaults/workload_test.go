//go:build clients

package clientfaults

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
)

// laterTopics is the number of topics that a producer first uses after the fault has begun.
const laterTopics = 3

// workload holds the group and the topics of one client.
type workload struct {
	group  string
	topics []string
	// stages lists the partitions in the order in which the producer starts on them. Each stage has a
	// partition of each leader. The first two are in the main topic. Then a new topic, which makes
	// the producer refresh its metadata, alternates with the main topic, which does not.
	stages [][]string
}

// connect returns a client for the test's own requests. The caller closes it.
func (s *scenario) connect(opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(s.bootstrap...), kgo.MetadataMinAge(100*time.Millisecond))...)
	must(s.T, err)
	return cl
}

func (s *scenario) newWorkload(name string) workload {
	cl := s.connect()
	defer cl.Close()
	admin, group := kadm.NewClient(cl), s.groupAtVictim(cl, name)
	main := s.createTopic(admin, name, 2+laterTopics)
	w := workload{group: group, topics: []string{name}, stages: slices.Clone(main[:2])}
	for i, stage := range main[2:] {
		topic := fmt.Sprintf("%s-later%d", name, i)
		w.topics = append(w.topics, topic)
		w.stages = append(w.stages, s.createTopic(admin, topic, 1)[0], stage)
	}
	return w
}

// createTopic creates a topic, and divides its partitions into count stages.
func (s *scenario) createTopic(admin *kadm.Client, topic string, count int) [][]string {
	poll.NoError(s, "the creation of "+topic, func() error {
		_, err := admin.CreateTopic(s.Context(), int32(count*brokerCount), brokerCount, nil, topic)
		return err
	})
	var partitions []kadm.PartitionDetail
	poll.NoError(s, "the leaders of "+topic, func() error {
		topics, err := admin.ListTopics(s.Context(), topic)
		partitions = topics[topic].Partitions.Sorted()
		return cmp.Or(err, topics.Error())
	})
	slices.SortStableFunc(partitions, func(a, b kadm.PartitionDetail) int { return cmp.Compare(a.Leader, b.Leader) })
	stages := make([][]string, count)
	for i, p := range partitions {
		stages[i%count] = append(stages[i%count], fmt.Sprintf("%s/%d", topic, p.Partition))
	}
	return stages
}

// groupAtVictim returns the name of a group whose coordinator is the broker with the lowest id. If
// the brokers appear as one, any of them may be the real coordinator.
func (s *scenario) groupAtVictim(cl *kgo.Client, prefix string) (group string) {
	var candidates []string
	for i := range 64 {
		candidates = append(candidates, fmt.Sprintf("%s-group%d", prefix, i))
	}
	poll.NoError(s, "groups to spread over the brokers", func() error {
		brokers, err := kadm.NewClient(cl).ListBrokers(s.Context())
		if err != nil {
			return err
		}
		request := kmsg.FindCoordinatorRequest{CoordinatorKeys: candidates}
		response, err := request.RequestWith(s.Context(), cl.SeedBrokers()[0])
		if err != nil {
			return err
		}
		groups := map[int32]string{}
		for _, c := range response.Coordinators {
			if c.ErrorCode != 0 {
				return kerr.ErrorForCode(c.ErrorCode)
			}
			groups[c.NodeID] = c.Key
		}
		if len(groups) < max(len(brokers), len(s.bootstrap)) {
			return fmt.Errorf("only %d brokers have groups", len(groups))
		}
		group = groups[slices.Min(brokers.NodeIDs())]
		return nil
	})
	return group
}

// awaitCommits waits until each group has committed the end of each partition.
func (s *scenario) awaitCommits() {
	cl := s.connect()
	defer cl.Close()
	for _, p := range s.programs {
		poll.NoError(s, "the commits of "+p.group, func() error {
			lags, err := kadm.NewClient(cl).Lag(s.Context(), p.group)
			for _, l := range lags[p.group].Lag.Sorted() {
				if l.Lag != 0 { // an error gives -1
					return cmp.Or(l.Err, fmt.Errorf("%s/%d has a lag of %d", l.Topic, l.Partition, l.Lag))
				}
			}
			return cmp.Or(err, lags.Error())
		})
	}
}

// readLog reads topics up to their current end.
func (s *scenario) readLog(topics []string) finalLog {
	cl := s.connect(kgo.ConsumeTopics(topics...), kgo.FetchMaxWait(200*time.Millisecond))
	defer cl.Close()
	var ends kadm.ListedOffsets
	poll.NoError(s, "the end offsets", func() (err error) {
		ends, err = kadm.NewClient(cl).ListEndOffsets(s.Context(), topics...)
		return cmp.Or(err, ends.Error())
	})
	var remaining int64
	ends.Each(func(end kadm.ListedOffset) { remaining += end.Offset })
	ctx, cancel := context.WithTimeout(s.Context(), progressTimeout)
	defer cancel()
	log := finalLog{}
	for remaining > 0 {
		if ctx.Err() != nil {
			s.Fatalf("%d records of %v could not be read within %s", remaining, topics, progressTimeout)
		}
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			partition := fmt.Sprintf("%s/%d", r.Topic, r.Partition)
			log[partition] = append(log[partition], string(r.Value))
			if r.Offset < ends[r.Topic][r.Partition].Offset {
				remaining--
			}
		})
	}
	return log
}
