//go:build release

package clients

import (
	"os"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/unusual"
)

// This test runs the third-party clients that need no extra tools. `make clients` runs them all.
func TestQuickClientsWork(t *testing.T) {
	t.Parallel()
	addr := os.Getenv("COMPAT_SEEDS")
	if addr == "" {
		p := broker.Temporary(t)
		addr = p.Kafka
		if err := unusual.Create(t.Context(), p.HTTP, 0); err != nil { // exceeding the default limit would take too long
			t.Fatal(err)
		}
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
