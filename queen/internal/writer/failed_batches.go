package writer

import (
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/model"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

// failedBatches tracks batches of idempotent producers that failed and will be retried. A
// partition accepts any sequence from an unknown producer, whose state may have expired.
// If a producer's first batch fails, its second would thus be accepted as the first. The
// retry would then be out of order, and a client that resets its sequence would store
// records twice.
//
// Dropping a record only falls back to Kafka's behaviour. The zero value is empty and safe
// for concurrent use.
type failedBatches struct {
	n  atomic.Int64 // len(m), to skip the lock in the usual empty case
	mu sync.Mutex
	m  map[producerKey]failedBatch
}

// producerKey identifies a producer on a partition, as its requests name the partition.
type producerKey struct {
	ref      queentype.QueueRef
	number   int32
	producer int64
}

// failedBatch is a producer's earliest failed batch.
type failedBatch struct {
	epoch    int16
	sequence int32
	until    time.Time
}

const (
	failedBatchesMax = 10_000      // further failures are not tracked
	failedBatchTTL   = time.Minute // clients retry sooner than this
)

// isRetriable reports whether clients resend a batch that failed with err.
func isRetriable(err error) bool {
	for _, e := range []error{model.ErrOutcomeUnknown, model.ErrUnavailable, model.ErrStorageFull, model.ErrTimedOut, model.ErrOverloaded} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// failed records a failed batch, unless an earlier batch is already recorded. Each failure of the same
// batch renews its record, because a held batch can be retried for longer than failedBatchTTL.
func (s *failedBatches) failed(at producerKey, b *record.BatchInfo, err error, now time.Time) {
	if b.ProducerID < 0 || !isRetriable(err) {
		return
	}
	at.producer = b.ProducerID
	s.mu.Lock()
	defer s.mu.Unlock()
	old, ok := s.m[at]
	if !ok && len(s.m) >= failedBatchesMax {
		s.sweep(now)
	}
	switch {
	case ok && now.Before(old.until) && (old.epoch > b.ProducerEpoch || old.epoch == b.ProducerEpoch && comesAfter(b.BaseSequence, old.sequence)):
		return
	case !ok && len(s.m) >= failedBatchesMax:
		return
	case s.m == nil:
		s.m = map[producerKey]failedBatch{}
	}
	s.m[at] = failedBatch{epoch: b.ProducerEpoch, sequence: b.BaseSequence, until: now.Add(failedBatchTTL)}
	s.n.Store(int64(len(s.m)))
}

// sweep deletes expired records. The caller holds mu.
func (s *failedBatches) sweep(now time.Time) {
	for k, v := range s.m {
		if !now.Before(v.until) {
			delete(s.m, k)
		}
	}
	s.n.Store(int64(len(s.m)))
}

// follows reports whether b comes after a failed batch that awaits its retry.
func (s *failedBatches) follows(at producerKey, b *record.BatchInfo, now time.Time) bool {
	if b.ProducerID < 0 || s.n.Load() == 0 {
		return false
	}
	at.producer = b.ProducerID
	s.mu.Lock()
	defer s.mu.Unlock()
	old, ok := s.m[at]
	return ok && now.Before(old.until) && old.epoch == b.ProducerEpoch && comesAfter(b.BaseSequence, old.sequence)
}

// stored clears a producer's record once one of its batches is in the log.
func (s *failedBatches) stored(at producerKey, b *record.BatchInfo) {
	if b.ProducerID < 0 || s.n.Load() == 0 {
		return
	}
	at.producer = b.ProducerID
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.m, at)
	s.n.Store(int64(len(s.m)))
}

// comesAfter reports whether sequence a follows b, modulo 2^31.
func comesAfter(a, b int32) bool {
	distance := (int64(a) - int64(b)) & math.MaxInt32
	return distance != 0 && distance < 1<<30
}
