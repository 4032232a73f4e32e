package storagelimit

import (
	"context"
	"slices"
	"time"

	"queenmq/queen/queentype"
)

const (
	// idleAfter is shorter than that of other reports, because a queue can fill the limit within minutes.
	idleAfter      = 10 * time.Second
	idleCheckEvery = 2 * time.Second
	idleCheckRest  = 20 // a search takes at most this fraction of the time
)

// idleSearch is the state of the task that looks for idle groups.
type idleSearch struct{ next time.Time }

// findIdleGroups looks for the groups that keep the completed messages of the refused queues. It makes no query while no queue is refused.
func (g *Guard) findIdleGroups(ctx context.Context) error {
	d := g.current.Load()
	if d == nil || !d.any() {
		g.idleAdvice.Store(nil)
		return nil
	}
	began := time.Now()
	if began.Before(g.idle.next) {
		return nil
	}
	defer func() { g.idle.next = began.Add(idleCheckRest * time.Since(began)) }()
	queues := append([]string{}, d.brokers...)
	if d.all {
		queues = nil
	}
	found, err := g.cfg.DB.IdleGroups(ctx, idleAfter, queues)
	if err != nil {
		return err
	}
	advice := map[string]string{}
	for _, group := range slices.Backward(found.Groups) { // a queue's first group keeps the most
		advice[group.Queue] = queentype.ExplainIdleGroup(&group, found.Groups).String()
	}
	g.idleAdvice.Store(&advice)
	return nil
}

// idleGroupAdvice returns the advice for each refused queue that has an idle group. The result is shared.
func (g *Guard) idleGroupAdvice() map[string]string {
	if advice := g.idleAdvice.Load(); advice != nil {
		return *advice
	}
	return nil
}
