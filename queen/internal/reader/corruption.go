package reader

import (
	"context"
	"errors"
	"sync"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

// corruptionLog rate-limits LogUnreadable, because clients retry the failing read.
type corruptionLog struct {
	mu   sync.Mutex
	last time.Time
}

// LogUnreadable logs that p has an unreadable segment, at most once a second across all
// partitions.
func (rd *Reader) LogUnreadable(p *catalog.Partition, err error) {
	if errors.Is(err, context.Canceled) || errors.Is(err, queentype.ErrLoading) {
		return // the object read has not failed
	}
	rd.corruptionLog.mu.Lock()
	defer rd.corruptionLog.mu.Unlock()
	if time.Since(rd.corruptionLog.last) < time.Second {
		return
	}
	rd.corruptionLog.last = time.Now()
	advice := "a stored segment cannot be read: restore it from a backup, or delete the records up to its end"
	if errors.Is(err, queentype.ErrNewerSegment) {
		advice = "a segment has a newer format: upgrade this broker, and do not delete the data"
	}
	if errors.Is(err, queentype.ErrObjectStore) {
		advice = "the object store cannot be read: run queen doctor, and do not delete the data"
	}
	rd.log.Error(advice, "queue", p.Queue.Name(), "partition", p.Name, "error", dbcall.Cause(err))
}
