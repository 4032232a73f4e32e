package chaos

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"
)

// Fault injects one failure. Do repairs it before returning.
type Fault struct {
	Name string
	Do   func(ctx context.Context, r *rand.Rand) error
}

// Nemesis injects faults, in rounds, while the clients run.
type Nemesis struct {
	Faults []Fault
	// Least and Most bound the random length of a round. A round lasts longer if its faults do.
	Least, Most time.Duration
	// AtOnce is the maximum number of concurrent faults in a round.
	AtOnce int
	Seed   uint64
	Log    *slog.Logger
	// Each extends a run until every fault has been injected, however slow the machine is.
	Each bool
}

// Run injects faults for the duration span or until ctx ends. It returns once all faults are
// repaired, with the number of times each was injected.
//
// A quarter of the rounds have no faults. Faults are drawn from a shuffled deck, so none repeats
// before all have run. The sequence depends only on the seed. A fault that cannot be injected ends
// the run with an error, because a run without its faults proves nothing.
func (n Nemesis) Run(ctx context.Context, span time.Duration) (map[string]int, error) {
	r := rand.New(rand.NewPCG(n.Seed, 0))
	made := make(map[string]int)
	var deck []Fault
	start := time.Now()
	for round := uint64(1); time.Since(start) < span || n.Each && len(made) < len(n.Faults); round++ {
		least := time.NewTimer(n.Least + time.Duration(r.Int64N(int64(n.Most-n.Least)+1)))
		defer least.Stop()
		count := 0
		if r.IntN(4) > 0 {
			count = 1 + r.IntN(n.AtOnce)
		}
		var wg sync.WaitGroup
		errs := make(chan error, count)
		for i := range count {
			if len(deck) == 0 {
				for _, j := range r.Perm(len(n.Faults)) {
					deck = append(deck, n.Faults[j])
				}
			}
			f := deck[0]
			deck = deck[1:]
			made[f.Name]++
			rand := rand.New(rand.NewPCG(n.Seed, round<<8+uint64(i)))
			wg.Go(func() {
				n.Log.Info("fault", "name", f.Name)
				begun := time.Now()
				if err := f.Do(ctx, rand); err != nil {
					errs <- fmt.Errorf("%s: %w", f.Name, err)
					return
				}
				n.Log.Info("mended", "name", f.Name, "after", time.Since(begun).Round(time.Millisecond))
			})
		}
		wg.Wait()
		close(errs)
		var all error
		for err := range errs {
			all = errors.Join(all, err)
		}
		if all != nil {
			return made, all
		}
		select {
		case <-least.C:
		case <-ctx.Done():
			return made, context.Cause(ctx)
		}
	}
	return made, nil
}
