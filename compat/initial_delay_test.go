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
	p := start(t, broker.Config{DataDir: broker.TempDataDir(t), Args: []string{"--kafka-group-initial-delay", delay.String()}})
	on(t, p, func(_ context.Context, k *T) {
		tp := k.topic(1)
		for protocol, join := range map[string]func(*wire, string){
			"classic":  func(w *wire, group string) { k.stable(w, group) },
			"consumer": func(w *wire, group string) { k.consumer(w, group, tp).until(1) },
		} {
			w, group := k.place()
			began := time.Now()
			if join(w, group); time.Since(began) < delay {
				k.Errorf("%s: the first member did not wait", protocol)
			}
		}
	})
}
