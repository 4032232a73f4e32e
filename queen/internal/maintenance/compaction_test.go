package maintenance

import (
	"testing"

	"queenmq/store"
)

func TestDirtyRatioIsMeasuredInBytes(t *testing.T) {
	t.Parallel()
	f := func(clean, dirty int64, ratio float64, want bool) {
		t.Helper()
		r := store.CompactionRow{CleanTo: 10, Upto: 20, CleanBytes: clean, DirtyBytes: dirty, DirtyRatioMin: ratio}
		if got := worthCompacting(&r); got != want {
			t.Errorf("%d bytes of %d dirty with a ratio of %v: %v, want %v", dirty, clean+dirty, ratio, got, want)
		}
		r.Upto = 10
		if worthCompacting(&r) {
			t.Error("an empty eligible range is worth compacting")
		}
	}
	f(0, 1, 0.5, true)
	f(50, 50, 0.5, false)
	f(50, 51, 0.5, true)
	f(0, 1, 1, false)
	f(1000, 1, 0, true)
}
