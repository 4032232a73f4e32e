package monitor

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen/internal/groups"
	"queenmq/queen/queentype"
)

// topicSample is a report with its series, which are built once for all scrapes.
type topicSample struct {
	usage  *queentype.Usage
	series []prometheus.Metric
}

func (s *topicSample) add(f family, value float64, labels ...string) {
	s.series = append(s.series, f.with(value, labels...))
}

func (svc *Monitor) readTopics(ctx context.Context) (s topicSample, err error) {
	s.usage, err = svc.cfg.Lag.CountUsage(ctx)
	if err != nil {
		return s, err
	}
	s.usage.Failing, err = svc.readFailing(ctx, s.usage)
	if err != nil || svc.cfg.SeriesMax < 0 {
		return s, err
	}
	used, err := svc.addMirrors(ctx, &s)
	if err != nil {
		return s, err
	}
	largest, omittedLargest := svc.addLargestTopics(ctx, &s)
	idle, omittedIdle := svc.addIdleGroups(ctx, &s)
	sinks, omittedSinks := svc.addWaitingSinks(ctx, &s)
	used += largest + idle + sinks
	jobs, omitted := s.addJobs(svc.cfg.SeriesMax - used)
	selected := selectSeries(s.usage, svc.cfg.SeriesMax-used-jobs)
	selected.omittedGroup += omitted + omittedIdle + omittedSinks
	selected.omittedTopic += omittedLargest
	s.addTotals(selected)
	err = s.addPartitions(ctx, svc.cfg.Lag, selected)
	return s, err
}

// addLargestTopics adds the use of the storage limit by topic, within a quarter of the series limit.
func (svc *Monitor) addLargestTopics(ctx context.Context, s *topicSample) (series, omitted int) {
	h, err := svc.DatabaseHealth(ctx)
	if err != nil || h.Storage == nil { // queen_database_up shows the error
		return 0, 0
	}
	largest := h.Storage.Largest[:min(len(h.Storage.Largest), svc.cfg.SeriesMax/4)]
	for _, q := range largest {
		s.add(storageOfTopic, float64(q.Bytes), q.Queue)
	}
	return len(largest), len(h.Storage.Largest) - len(largest)
}

// addIdleGroups adds the groups that hold deletion back, within an eighth of the series limit.
func (svc *Monitor) addIdleGroups(ctx context.Context, s *topicSample) (series, omitted int) {
	found, _ := svc.cfg.Lag.IdleGroups(ctx) // the store logs a failure, which must not hide the other metrics
	shown := found.Groups[:min(len(found.Groups), svc.cfg.SeriesMax/8)]
	for _, g := range shown {
		s.add(groupIdleKept, float64(g.Kept), groupLabel(g.Group), g.Queue)
	}
	return len(shown), len(found.Groups) - len(shown)
}

func (s *topicSample) addTotals(selected selection) {
	var topics, partitions, deadLetters float64
	for _, q := range s.usage.Queues {
		if !queentype.IsInternalTopic(q.Queue) {
			topics++
			partitions += float64(q.Partitions)
		}
		deadLetters += float64(q.DeadLetters)
	}
	s.add(allTopics, topics)
	s.add(allPartitions, partitions)
	s.add(allDeadLetters, deadLetters)
	s.add(omittedSeries, float64(selected.omittedGroup), "group")
	s.add(omittedSeries, float64(selected.omittedTopic), "topic")
	s.add(omittedSeries, float64(selected.omittedPartition), "partition")
	for _, q := range selected.topics {
		s.add(topicPartitions, float64(q.Partitions), q.Queue)
		s.add(topicMessages, float64(q.Appended), q.Queue)
		s.add(topicBytes, float64(q.AppendedBytes), q.Queue)
		s.add(topicSize, float64(q.SizeBytes), q.Queue)
		s.add(topicAge, q.OldestAge.Seconds(), q.Queue)
		s.add(topicDeadLetters, float64(q.DeadLetters), q.Queue)
	}
	for _, g := range selected.groups {
		label := groupLabel(g.Group)
		s.add(groupOffsetSum, g.OffsetSum, label, g.Queue)
		s.add(groupLagSum, float64(g.Pending), label, g.Queue)
		s.add(groupAge, g.OldestAge.Seconds(), label, g.Queue)
	}
}

func (s *topicSample) addPartitions(ctx context.Context, source *groups.LagCounter, selected selection) error {
	groups := map[string][]string{}
	for _, g := range selected.groups {
		groups[g.Queue] = append(groups[g.Queue], g.Group)
	}
	queried := func(queue string) []string {
		if groups[queue] == nil {
			return []string{""} // the rows of any group carry the log offsets
		}
		return groups[queue]
	}
	return source.VisitPartitions(ctx, selected.detailed, queried, func(p queentype.PartitionLag) {
		number := strconv.Itoa(p.Number)
		if p.Group == queried(p.Queue)[0] {
			s.add(partitionStart, float64(p.LogStart), p.Queue, number)
			s.add(partitionEnd, float64(p.LogEnd), p.Queue, number)
		}
		if groups[p.Queue] == nil {
			return
		}
		if !p.Known {
			p.Position = -1
		}
		label := groupLabel(p.Group)
		s.add(groupOffset, float64(p.Position), label, p.Queue, number)
		s.add(groupLag, float64(p.Pending), label, p.Queue, number)
	})
}

// defaultGroupLabel is the HTTP API's name for consumers without a group.
const defaultGroupLabel = "__QUEUE_MODE__"

// groupLabel returns a label of bounded length that no other group has. Two series with
// the same labels would fail the whole scrape.
func groupLabel(group string) string {
	switch {
	case group == "":
		return defaultGroupLabel
	case len(group) > queentype.NameBytesMax, strings.HasPrefix(group, defaultGroupLabel):
		sum := sha256.Sum256([]byte(group))
		return fmt.Sprintf("%s~%x", strings.ToValidUTF8(group[:min(len(group), queentype.NameBytesMax)], ""), sum[:16])
	}
	return group
}
