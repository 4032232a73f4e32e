//go:build release

package e2e

import (
	"context"
	"testing"
	"time"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

// The flag overrides the zero delay that broker.Start sets for all other tests.
func TestInitialDelayFlagAppliesToBothProtocols(t *testing.T) {
	t.Parallel()
	const delay = 300 * time.Millisecond
	p := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t), Args: []string{"--kafka-group-initial-delay", delay.String()}})
	harness.On(t, p, func(_ context.Context, k *suite.T) {
		tp := k.Topic(1)
		for protocol, join := range map[string]func(*suite.Wire, string){
			"classic":  func(w *suite.Wire, group string) { k.Stable(w, group) },
			"consumer": func(w *suite.Wire, group string) { k.Consumer(w, group, tp).Until(1) },
		} {
			w, group := k.Place()
			began := time.Now()
			join(w, group)
			if time.Since(began) < delay {
				k.Errorf("%s: the first member did not wait", protocol)
			}
		}
	})
}
