//go:build long

package clients

import (
	"os"
	"testing"

	"queenmq/compat/broker"
)

// This test runs the third-party clients that need no extra tools. `make clients` runs them all.
func TestQuickClientsWork(t *testing.T) {
	t.Parallel()
	addr := os.Getenv("COMPAT_SEEDS")
	if addr == "" {
		addr = broker.Temporary(t).Kafka
	}
	for _, c := range Clients() {
		if !c.Quick {
			continue
		}
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			r := Run(t.Context(), c, addr, t.Output())
			if r.Failed() {
				t.Errorf("%s %s: %v, steps %+v", r.Client, r.Version, r.Err, r.Steps)
			}
		})
	}
}
