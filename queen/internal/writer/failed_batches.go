package writer

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

// failedBatches tracks batches of idempotent producers that failed and will be retried. A
// partition accepts any sequence from an unknown producer, whose state may have expired.
// If a producer's first batch fails, its second would thus be accepted as the first. The
// retry would then be out of order, and a client that resets its sequence would store
// records twice.
//
// It also tracks batches that lost a deadlock, for the method explain.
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
	epoch     int16
	sequence  int32
	until     time.Time
	explained int32 // the latest sequence that explain has made retriable since the last failure, or else sequence
	idErr     error // ErrIDHeld or ErrIDDeadlock if the batch failed with it, or nil
	last      int32 // the sequence of the latest held batch, or else sequence
}

const (
	failedBatchesMax = 10_000      // further failures are not tracked
	failedBatchTTL   = time.Minute // clients retry sooner than this
	// deadlockTTL covers the batches in flight. It is short, because a client that keeps its epoch
	// must be told of the gap in its sequence.
	deadlockTTL = 5 * time.Second
)

// isRetriable reports whether clients resend a batch that failed with err.
func isRetriable(err error) bool {
	for _, e := range []error{queentype.ErrOutcomeUnknown, queentype.ErrUnavailable, queentype.ErrStorageFull, queentype.ErrTimedOut, queentype.ErrOverloaded} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// failed records a failed batch, unless an earlier batch is already recorded. Each failure of the same
// batch renews its record, because a held batch can be retried for longer than failedBatchTTL.
func (s *failedBatches) failed(at producerKey, b *record.BatchInfo, err error, now time.Time) {
	batch := failedBatch{epoch: b.ProducerEpoch, sequence: b.BaseSequence, last: b.BaseSequence, until: now.Add(failedBatchTTL), explained: b.BaseSequence}
	switch {
	case b.ProducerID < 0, errors.Is(err, queentype.ErrOutOfOrderSequence):
		return
	case errors.Is(err, queentype.ErrIDDeadlock):
		batch.idErr, batch.until = queentype.ErrIDDeadlock, now.Add(deadlockTTL)
	case errors.Is(err, queentype.ErrIDHeld):
		batch.idErr = queentype.ErrIDHeld
	case !isRetriable(err):
		return
	}
	at.producer = b.ProducerID
	s.mu.Lock()
	defer s.mu.Unlock()
	old, ok := s.m[at]
	if !ok && len(s.m) >= failedBatchesMax {
		s.sweep(now)
	}
	live := ok && now.Before(old.until)
	switch {
	case live && old.epoch > b.ProducerEpoch:
		return
	case live && old.epoch == b.ProducerEpoch:
		batch = old.merge(batch)
	case !ok && len(s.m) >= failedBatchesMax:
		return
	case s.m == nil:
		s.m = map[producerKey]failedBatch{}
	}
	s.m[at] = batch
	s.n.Store(int64(len(s.m)))
}

// merge returns the record after another failure in the same epoch.
func (f failedBatch) merge(next failedBatch) failedBatch {
	newDeadlock := errors.Is(next.idErr, queentype.ErrIDDeadlock) && !errors.Is(f.idErr, queentype.ErrIDDeadlock)
	kept, other := next, f
	if comesAfter(next.sequence, f.sequence) && !newDeadlock {
		kept, other = f, next
	}
	if errors.Is(kept.idErr, queentype.ErrIDHeld) && comesAfter(other.last, kept.last) {
		kept.last = other.last
	}
	kept.explained = kept.sequence
	return kept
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
	_, ok := s.before(at, b, now)
	return ok
}

// explain returns the error for b. If b is out of order behind a held or deadlocked batch, that is the
// earlier batch's error. A sequence error would make librdkafka fail a transaction that only has to
// wait, and Java applications commonly treat it as fatal.
//
// Behind any other failed batch, the error is retriable once. After a sequence error, librdkafka would send all
// its unacknowledged batches again in a new epoch, including one that was stored. A producer that repeats b without
// the earlier batch has given up on that one, and must be told of the gap.
func (s *failedBatches) explain(at producerKey, b *record.BatchInfo, err error, now time.Time) error {
	if !errors.Is(err, queentype.ErrOutOfOrderSequence) {
		return err
	}
	switch earlier, ok := s.before(at, b, now); {
	case ok && earlier.idErr != nil:
		return earlier.idErr
	case ok && comesAfter(b.BaseSequence, earlier.explained):
		s.setExplained(at, b)
		return fmt.Errorf("%w: an earlier batch has failed: %w", queentype.ErrUnavailable, err)
	}
	return err
}

func (s *failedBatches) setExplained(at producerKey, b *record.BatchInfo) {
	at.producer = b.ProducerID
	s.mu.Lock()
	defer s.mu.Unlock()
	if old, ok := s.m[at]; ok {
		old.explained = b.BaseSequence
		s.m[at] = old
	}
}

// before returns the failed batch that b comes after.
func (s *failedBatches) before(at producerKey, b *record.BatchInfo, now time.Time) (failedBatch, bool) {
	if b.ProducerID < 0 || s.n.Load() == 0 {
		return failedBatch{}, false
	}
	at.producer = b.ProducerID
	s.mu.Lock()
	defer s.mu.Unlock()
	old, ok := s.m[at]
	return old, ok && now.Before(old.until) && old.epoch == b.ProducerEpoch && comesAfter(b.BaseSequence, old.sequence)
}

// stored clears a producer's record once one of its batches is in the log. The record stays while a later
// batch is held, because a flush fails its held batches before it stores the earlier ones.
func (s *failedBatches) stored(at producerKey, b *record.BatchInfo) {
	if b.ProducerID < 0 || s.n.Load() == 0 {
		return
	}
	at.producer = b.ProducerID
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.m[at]
	if old.idErr != nil && old.epoch == b.ProducerEpoch && comesAfter(old.last, b.BaseSequence) {
		if next := (b.BaseSequence + b.Span) & math.MaxInt32; comesAfter(next, old.sequence) {
			old.sequence = next
			s.m[at] = old
		}
		return
	}
	delete(s.m, at)
	s.n.Store(int64(len(s.m)))
}

// comesAfter reports whether sequence a follows b, modulo 2^31.
func comesAfter(a, b int32) bool {
	distance := (int64(a) - int64(b)) & math.MaxInt32
	return distance != 0 && distance < 1<<30
}
