package writer

import (
	"sync"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/segment"
)

// Compressing a segment takes about half as long as committing it. So the Kafka batches of a partition's
// next segment are compressed while the previous segment commits. This only saves time: the flush
// compresses each batch that was skipped here or has lost duplicates since.

// aheadBytesMin is the least work that repays starting a goroutine.
const aheadBytesMin = 64 << 10

// aheadBlock holds the compressed form of an entry's batch. Its memory counts in the budget.
type aheadBlock struct {
	once  sync.Once
	block segment.Block
}

// get returns the block, or the zero Block if the compression has not started. It waits for a compression
// in progress and prevents a later one, so the request's buffer may be reused afterwards.
func (a *aheadBlock) get() segment.Block {
	a.once.Do(func() {})
	return a.block
}

// compressAhead starts to compress the next segment of a busy partition, if a slot is free. The caller
// holds state.mu.
func (w *Writer) compressAhead(p *catalog.Partition, state *writeState) {
	if len(state.pending) == 0 {
		return
	}
	s := state.pending[0]
	if s.compressibleBytes < aheadBytesMin || w.isDirect(p) {
		return
	}
	select {
	case w.compressors <- struct{}{}:
	default:
		return
	}
	entries := s.compressible
	s.compressible, s.compressibleBytes = nil, 0
	go func() { // completing the entries waits for it
		defer func() { <-w.compressors }()
		for _, e := range entries {
			e.ahead.once.Do(func() { w.compressEntry(e) })
		}
	}()
}

// compressEntry fills e.ahead, unless the memory budget is exhausted.
func (w *Writer) compressEntry(e *entry) {
	acquired := w.budget.tryAcquire(len(e.batch))
	if acquired {
		e.ahead.block = segment.Compress(e.batch)
		w.budget.resize(len(e.batch), e.ahead.block.Memory())
	}
}

// releaseAhead frees the block of an entry that is about to get its result.
func (w *Writer) releaseAhead(e *entry) {
	if n := e.ahead.get().Memory(); n > 0 {
		e.ahead.block.Release()
		w.budget.release(n)
	}
}
