package console

import (
	"fmt"
	"time"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// searchTime limits one request of a search, so that the page can show progress.
const searchTime = 2 * time.Second

// search is the state of a search through messages, after one request.
type search struct {
	Percent    int    // of the topic, or of the named partition
	Partitions string // the partitions that are being searched, or all of them at the end
}

// startSearch makes a query search decoded text, in all partitions.
func (r *request) startSearch(q *admin.BrowseQuery) {
	q.TimeMax, q.Decode = r.console.searchTime, r.decodeForSearch
	q.AllPartitions = !r.Has("after") // that position covers only one page of partitions
}

// searchProgress returns how far the search has come in a topic with that many partitions.
func searchProgress(q *admin.BrowseQuery, found *admin.BrowsePage, topic *queentype.Queue) *search {
	partitions := partitionCountOf(*topic)
	if q.Partition != "" {
		partitions = 1
	}
	s := &search{100, plural(partitions, "partition")}
	if found.Next == nil {
		return s
	}
	s.Percent = min(int(100*found.Covered/float64(max(partitions, 1))), 99)
	if partitions > pageSize && topic.FreeNumbers == 0 {
		s.Partitions += fmt.Sprintf(", now in %d–%d", found.NextPartition+1, min(found.NextPartition+pageSize, partitions))
	}
	return s
}
