package budget

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
)

func TestBudgetServesInOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := New(10, FIFO)
		ctx := t.Context()
		if _, err := b.Acquire(ctx, 8); err != nil {
			t.Fatal(err)
		}
		var order []string
		take := func(name string, n int64) {
			go func() {
				took, err := b.Acquire(ctx, n)
				if err != nil {
					t.Errorf("%s: %v", name, err)
				}
				order = append(order, name)
				b.Release(took)
			}()
			synctest.Wait()
		}
		take("large", 10)
		take("small", 1) // fits, but must not overtake
		b.Release(8)
		synctest.Wait()
		if got := strings.Join(order, " "); got != "large small" {
			t.Errorf("served %q", got)
		}

		// A canceled waiter unblocks the next one.
		if _, err := b.Acquire(ctx, 5); err != nil {
			t.Fatal(err)
		}
		impatient, cancel := context.WithCancelCause(ctx)
		gaveUp := make(chan error)
		go func() {
			_, err := b.Acquire(impatient, 6)
			gaveUp <- err
		}()
		synctest.Wait()
		order = nil
		take("small", 1)
		if len(order) != 0 {
			t.Error("the small one overtook the large one")
		}
		cancel(context.DeadlineExceeded)
		if err := <-gaveUp; !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("take: %v", err)
		}
		synctest.Wait()
		if len(order) != 1 {
			t.Error("the small one still waits behind one that gave up")
		}
	})
}
