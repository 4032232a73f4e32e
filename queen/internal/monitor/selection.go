package monitor

import (
	"cmp"
	"slices"

	"queenmq/queen/queentype"
)

// The number of series that each item needs.
const (
	seriesPerTopic     = 6
	seriesPerGroup     = 3 // in each of its topics
	seriesPerPartition = 2 // and as many again for each group
)

// selection is the part of a report that fits in the series limit.
type selection struct {
	groups   []queentype.GroupUsage
	topics   []queentype.QueueUsage
	detailed []queentype.QueueUsage // topics with series for each partition

	omittedGroup, omittedTopic, omittedPartition int // in series
}

// selectSeries keeps the series that alerts are most likely to need. Group and topic
// totals come first, and each may use at least half of the limit. A topic has series for all
// of its partitions or for none, so that sums over partitions are never too low.
func selectSeries(u *queentype.Usage, limit int) selection {
	groups, topics := slices.Clone(u.Groups), slices.Clone(u.Queues)
	slices.SortStableFunc(groups, func(a, b queentype.GroupUsage) int { return cmp.Compare(b.OldestAge, a.OldestAge) })
	slices.SortStableFunc(topics, func(a, b queentype.QueueUsage) int {
		return cmp.Or(cmp.Compare(b.DeadLetters, a.DeadLetters), cmp.Compare(b.SizeBytes, a.SizeBytes))
	})
	var s selection
	forGroups := max(limit/2, limit-seriesPerTopic*len(topics))
	s.groups = groups[:min(len(groups), forGroups/seriesPerGroup)]
	limit -= seriesPerGroup * len(s.groups)
	s.topics = topics[:min(len(topics), limit/seriesPerTopic)]
	limit -= seriesPerTopic * len(s.topics)
	s.omittedGroup = seriesPerGroup * (len(groups) - len(s.groups))
	s.omittedTopic = seriesPerTopic * (len(topics) - len(s.topics))
	for _, q := range topics {
		n := seriesPerPartition * q.Partitions * (1 + q.Groups)
		if n > limit || s.omittedGroup+s.omittedTopic > 0 {
			s.omittedPartition += n
			continue
		}
		s.detailed = append(s.detailed, q)
		limit -= n
	}
	return s
}
