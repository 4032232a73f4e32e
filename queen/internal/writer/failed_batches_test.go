package writer

import (
	"testing"
	"time"

	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

func TestFailedBatches(t *testing.T) {
	t.Parallel()
	var s failedBatches
	now := time.Unix(1000, 0)
	here := producerKey{ref: queentype.QueueRef{Name: "t"}, number: 1}
	batch := func(epoch int16, sequence int32) *record.BatchInfo {
		return &record.BatchInfo{ProducerID: 7, ProducerEpoch: epoch, BaseSequence: sequence}
	}
	f := func(what string, at producerKey, b *record.BatchInfo, now time.Time, want bool) {
		t.Helper()
		if got := s.follows(at, b, now); got != want {
			t.Errorf("%s: follows %v, want %v", what, got, want)
		}
	}
	f("nothing failed", here, batch(1, 5), now, false)
	s.failed(here, batch(1, 5), queentype.ErrTooLarge, now)
	f("after a permanent rejection", here, batch(1, 8), now, false)
	s.failed(here, batch(1, 5), queentype.ErrUnavailable, now)
	f("the failed one itself", here, batch(1, 5), now, false)
	f("one before it", here, batch(1, 4), now, false)
	f("one after it", here, batch(1, 8), now, true)
	f("half the sequence space away", here, batch(1, 5+1<<30), now, false)
	f("another epoch", here, batch(2, 8), now, false)
	f("another producer", here, &record.BatchInfo{ProducerID: 8, ProducerEpoch: 1, BaseSequence: 8}, now, false)
	f("another partition", producerKey{ref: queentype.QueueRef{Name: "t"}}, batch(1, 8), now, false)
	f("no producer", here, &record.BatchInfo{ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}, now, false)
	s.failed(here, batch(1, 8), queentype.ErrTimedOut, now)
	f("only the first counts", here, batch(1, 8), now, true)
	s.failed(here, batch(1, 2), queentype.ErrTimedOut, now)
	f("an earlier batch fails later", here, batch(1, 5), now, true)
	f("its client has given up", here, batch(1, 5), now.Add(failedBatchTTL), false)
	s.failed(here, batch(2, 0), queentype.ErrOverloaded, now)
	f("a new epoch failed", here, batch(2, 1), now, true)
	s.failed(here, batch(1, 0), queentype.ErrOverloaded, now)
	f("the new epoch takes precedence", here, batch(2, 1), now, true)
	s.stored(here, batch(2, 0))
	f("it is stored", here, batch(2, 1), now, false)
}

func TestFailedBatchesAreLimited(t *testing.T) {
	t.Parallel()
	var s failedBatches
	now := time.Unix(1000, 0)
	fail := func(producer int64, now time.Time) bool {
		at := producerKey{ref: queentype.QueueRef{Name: "t"}}
		s.failed(at, &record.BatchInfo{ProducerID: producer}, queentype.ErrUnavailable, now)
		return s.follows(at, &record.BatchInfo{ProducerID: producer, BaseSequence: 1}, now)
	}
	for producer := range int64(failedBatchesMax) {
		if !fail(producer, now) {
			t.Fatalf("producer %d is not tracked", producer)
		}
	}
	if fail(failedBatchesMax, now) || len(s.m) != failedBatchesMax {
		t.Errorf("%d are tracked, want no more than %d", len(s.m), failedBatchesMax)
	}
	if !fail(failedBatchesMax, now.Add(failedBatchTTL)) || len(s.m) != 1 {
		t.Errorf("%d are tracked after all others expired", len(s.m))
	}
}

func TestEachBatchBehindAFailedOneIsRetriableOnce(t *testing.T) {
	t.Parallel()
	var s failedBatches
	at, now := producerKey{}, time.Now()
	for range 2 {
		s.failed(at, &record.BatchInfo{ProducerID: 1}, queentype.ErrOutcomeUnknown, now)
		for i, sequence := range []int32{2, 3, 4, 2} {
			now = now.Add(10 * time.Second) // each has waited for the database in turn
			b := &record.BatchInfo{ProducerID: 1, BaseSequence: sequence}
			err := s.explain(at, b, queentype.ErrOutOfOrderSequence, now)
			s.failed(at, b, err, now)
			if want := i < 3; isRetriable(err) != want {
				t.Errorf("batch %d: %v, want retriable %t", i, err, want)
			}
		}
	}
}
