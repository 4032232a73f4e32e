package writer

import (
	"time"

	"queenmq/queen/internal/catalog"
)

// This file applies gatherRule. A partition that gathers stays busy but is not on the ready list, so it
// holds no flusher. Only Kafka batches wait: a push, a barrier, an upload or a full segment ends the wait.

// expectRefill reports a commit to the partition's rule. It must precede the responses.
func (w *Writer) expectRefill(f *flush, took time.Duration, callBytes int) {
	c := commitSample{took: took, callBytes: callBytes, acknowledged: len(f.kafka)}
	state := stateOf(f.p)
	state.mu.Lock()
	defer state.mu.Unlock()
	bytes := f.seg.bytes
	if len(state.pending) > 0 {
		c.waiting = len(state.pending[0].entries)
		bytes += state.pending[0].bytes
	}
	c.fits = bytes <= w.cfg.SegmentBytesMax && !f.seg.hasPush && state.mayGather()
	state.gather.committed(time.Now(), c)
}

// mayGather reports whether the next segment takes more batches, and only Kafka batches would wait for
// them. The caller holds mu.
func (s *writeState) mayGather() bool {
	if len(s.pending) != 1 {
		return len(s.pending) == 0
	}
	next := s.pending[0]
	return next.barrier == nil && next.stage == uploadUndecided && !next.hasPush
}

// gatherWait returns how much longer the next segment should wait. The caller holds mu.
func (s *writeState) gatherWait() time.Duration {
	if !s.mayGather() {
		return 0
	}
	return s.gather.wait(time.Now())
}

// holdToGather holds the partition's next segment back if more batches are about to arrive, and reports
// whether it did.
func (w *Writer) holdToGather(p *catalog.Partition) (held bool) {
	state := stateOf(p)
	state.mu.Lock()
	defer state.mu.Unlock()
	state.gatherTimer = nil
	if wait := state.gatherWait(); wait > 0 {
		state.gatherTimer = time.AfterFunc(wait, func() { w.markReady(p) })
	}
	return state.gatherTimer != nil
}

// endGathering appends the partition to ready if it is held and has no more reason to wait. The caller
// holds mu, and must pass the list to markReady.
func (s *writeState) endGathering(ready []*catalog.Partition, p *catalog.Partition) []*catalog.Partition {
	if s.gatherTimer == nil || s.gatherWait() > 0 {
		return ready
	}
	stopped := s.gatherTimer.Stop()
	if !stopped {
		return ready // the timer or an earlier caller marks it ready
	}
	return append(ready, p)
}
