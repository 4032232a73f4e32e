package writer

import (
	"fmt"
	"math"

	"queenmq/queen/queentype"
)

// producerBatchesMax is how many batches of a producer a partition remembers:
// as many as a client may have in flight (KIP-98).
const producerBatchesMax = 5

// producerState is a reference model of one producer's state in a partition. The SQL
// append function is tested against it. The zero value is an unknown producer.
type producerState struct {
	Known   bool
	Epoch   int16
	Batches []producedBatch // the newest last, at most producerBatchesMax, all of Epoch
}

// producedBatch is one remembered batch.
type producedBatch struct {
	First, Last int32 // sequence numbers; Last is below First where they wrapped
	BaseOffset  int64
}

// lastSequence is the sequence number of the last of span offsets from first
// on. After 2147483647 comes 0.
func lastSequence(first, span int32) int32 {
	return sequenceAfter(first, int64(span)-1)
}

func sequenceAfter(sequence int32, n int64) int32 {
	return int32((int64(sequence) + n) & math.MaxInt32) // numbers are never negative: modulo 2^31
}

// judge returns the outcome of a batch with the sequence numbers first … last. follows
// means that an earlier batch failed and will be retried. The rules, in order:
//
//	producer unknown, and it follows   ErrOutOfOrderSequence
//	producer unknown                   accepted, whatever its sequence (its state may have expired)
//	epoch below the known one          ErrProducerFenced
//	epoch above the known one          accepted from sequence 0, else ErrOutOfOrderSequence
//	exactly a remembered batch         duplicate: baseOffset is the original's
//	follows the newest one             accepted
//	before everything remembered       ErrDuplicateSequence, see below
//	anything else                      ErrOutOfOrderSequence
//
// ErrDuplicateSequence stands for SQL's verdict on a batch before five tracked ones. Clients treat
// that error as success, so the writer passes it on only with AppendItem.StartsAtZero.
func (s *producerState) judge(epoch int16, first, last int32, follows bool) (baseOffset int64, duplicate bool, err error) {
	switch {
	case !s.Known && follows:
		return 0, false, fmt.Errorf("sequence %d before the first one: %w", first, queentype.ErrOutOfOrderSequence)
	case !s.Known:
		return 0, false, nil
	case epoch < s.Epoch:
		return 0, false, fmt.Errorf("epoch %d, a producer of epoch %d has written: %w", epoch, s.Epoch, queentype.ErrProducerFenced)
	case epoch > s.Epoch:
		if first != 0 {
			return 0, false, fmt.Errorf("new epoch %d starts at sequence %d, not 0: %w", epoch, first, queentype.ErrOutOfOrderSequence)
		}
		return 0, false, nil
	}
	for _, b := range s.Batches {
		if b.First == first && b.Last == last {
			return b.BaseOffset, true, nil
		}
	}
	if len(s.Batches) == 0 {
		return 0, false, nil
	}
	newest := s.Batches[len(s.Batches)-1].Last
	if first == sequenceAfter(newest, 1) {
		return 0, false, nil
	}
	if oldest := s.Batches[0].First; len(s.Batches) == producerBatchesMax && sequenceBefore(last, oldest) {
		return 0, false, fmt.Errorf("sequence %d–%d, the oldest batch remembered starts at %d: %w", first, last, oldest, queentype.ErrDuplicateSequence)
	}
	return 0, false, fmt.Errorf("sequence %d after %d: %w", first, newest, queentype.ErrOutOfOrderSequence)
}

// accept records a batch that passed judge and was stored at baseOffset.
func (s *producerState) accept(epoch int16, first, last int32, baseOffset int64) {
	if !s.Known || epoch != s.Epoch {
		*s = producerState{Known: true, Epoch: epoch}
	}
	if len(s.Batches) == producerBatchesMax {
		s.Batches = append(s.Batches[:0], s.Batches[1:]...)
	}
	s.Batches = append(s.Batches, producedBatch{First: first, Last: last, BaseOffset: baseOffset})
}

// sequenceBefore reports whether a precedes b, modulo 2^31.
func sequenceBefore(a, b int32) bool {
	distance := sequenceAfter(b, -int64(a))
	return distance != 0 && distance < 1<<30
}
