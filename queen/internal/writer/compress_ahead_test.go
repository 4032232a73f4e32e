package writer

import (
	"testing"
	"testing/synctest"

	"queenmq/queen/queentype"
)

// Only the next segment is compressed. A batch that fails meanwhile leaks no memory, and its buffer is
// not read afterwards, which the race detector checks.
func TestCompressionStaysOneSegmentAhead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultConfig()
		cfg.SegmentBytesMax = aheadBytesMin
		w, p := &Writer{cfg: cfg, budget: newBudget(1 << 20), compressors: make(chan struct{}, 4)}, busyPartition()
		var entries []*entry
		for range 50 {
			e := &entry{batch: make([]byte, aheadBytesMin), pending: queentype.NewPending()}
			entries = append(entries, e)
			w.enqueue(p, e)
		}
		for i, e := range entries {
			if i < 3 {
				synctest.Wait()
				if n := e.ahead.get().Memory(); n == 0 || n != w.BudgetUsed() {
					t.Errorf("segment %d has a block of %d bytes, and %d are in use", i, n, w.BudgetUsed())
				}
			}
			w.markReady(p)
			w.take(true)
			w.failEntry(e, queentype.ErrClosing)
			clear(e.batch)
		}
		synctest.Wait()
		if n := w.BudgetUsed(); n != 0 {
			t.Errorf("%d bytes of the budget are still in use", n)
		}
	})
}
