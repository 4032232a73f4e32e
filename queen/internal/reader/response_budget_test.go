package reader

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"queenmq/queen/queentype"
)

func TestSlowResponseIsCutUnderMemoryPressure(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const size = 64 << 10 // one grant takes it all
		r := NewResponseBudget(size)
		var a, b, c queentype.AnswerRoom
		if _, err := r.Reserve(t.Context(), &a, 1<<20); err != nil {
			t.Fatal(err)
		}
		cut := make(chan struct{})
		stop := a.CutWhenWanted(func() { close(cut) })
		go func() {
			<-cut
			a.Release()
		}()
		<-time.After(time.Hour)
		select {
		case <-cut:
			t.Fatal("cut although no request is waiting")
		default:
		}
		if n, err := r.Reserve(t.Context(), &b, 1<<20); err != nil || n == 0 {
			t.Errorf("granted %d, %v with an unreleased response that nobody reads", n, err)
		}
		stop()
		if _, err := r.Reserve(t.Context(), &c, 1<<20); !errors.Is(err, queentype.ErrUnavailable) {
			t.Errorf("with no memory released: %v, want ErrUnavailable", err)
		}
		b.Release()
		b.Release() // idempotent
		if got := r.Left(); got != size {
			t.Errorf("%d of %d bytes are free in the end", got, size)
		}
	})
}
