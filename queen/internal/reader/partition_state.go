package reader

import (
	"sync/atomic"

	"queenmq/queen/internal/catalog"
)

// pollState is the reader's state for one partition.
type pollState struct {
	// waitedAt is when a fetch last waited on the partition. Times are Unix nanoseconds.
	waitedAt atomic.Int64
	// cacheReadAt is when a cache read last renewed the watch. queriedAt is when the
	// watermarks were last read from PostgreSQL.
	cacheReadAt, queriedAt atomic.Int64
	// listed says that the partition is in watchSet.byQueue, and due that it is in watchSet.due.
	listed atomic.Bool
	due    bool // guarded by watchSet.mu
	// announced is the log end at the last call of Reader.Announce.
	announced atomic.Int64
	// epochChecked is the result of the last check for a diverging reader.
	epochChecked atomic.Pointer[epochCheck]
}

func pollStateOf(p *catalog.Partition) *pollState { return catalog.Attached[pollState](&p.ReaderState) }
