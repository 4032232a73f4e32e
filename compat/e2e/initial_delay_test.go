package compat

import (
	"context"
	"testing"
	"time"

	"queenmq/compat/broker"
)

// The flag overrides the zero delay that broker.Start sets for all other tests.
func TestInitialDelayFlagAppliesToBothProtocols(t *testing.T) {
	t.Parallel()
	const delay = 300 * time.Millisecond
	p := Start(t, broker.Config{DataDir: broker.TempDataDir(t), Args: []string{"--kafka-group-initial-delay", delay.String()}})
	On(t, p, func(_ context.Context, k *T) {
		tp := k.Topic(1)
		for protocol, join := range map[string]func(*Wire, string){
			"classic":  func(w *Wire, group string) { k.Stable(w, group) },
			"consumer": func(w *Wire, group string) { k.Consumer(w, group, tp).Until(1) },
		} {
			w, group := k.Place()
			began := time.Now()
			if join(w, group); time.Since(began) < delay {
				k.Errorf("%s: the first member did not wait", protocol)
			}
		}
	})
}
