package broker

import (
	"context"
	"slices"
	"sync"
	"time"

	"queenmq/store"
)

// warningsEvery is the interval between checks for risks that can arise while the broker runs.
const warningsEvery = 30 * time.Second

// warning is a risk that the operator can remove.
type warning struct{ problem, fix string }

// watchWarnings logs the risks that exist at startup, and then each one that appears.
func (b *Broker) watchWarnings(ctx context.Context, db *store.DB) {
	logged := b.logWarnings(ctx, db, nil)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-time.After(warningsEvery):
				logged = b.logWarnings(ctx, db, logged)
			case <-ctx.Done():
				return
			}
		}
	})
	b.onClose("warnings", func(context.Context) error { cancel(); running.Wait(); return nil })
}

// logWarnings logs the current risks that are not in logged, and returns all current ones.
func (b *Broker) logWarnings(ctx context.Context, db *store.DB, logged []warning) (current []warning) {
	publications, err := db.Publications(ctx)
	if err != nil {
		return logged // the store has logged the error
	}
	for _, p := range publications {
		problem, fix := p.Warning(b.cfg.DatabaseSchema)
		current = append(current, warning{problem, fix})
	}
	for _, w := range current {
		if !slices.Contains(logged, w) {
			b.log.Warn(w.problem, "fix", w.fix)
		}
	}
	return current
}
