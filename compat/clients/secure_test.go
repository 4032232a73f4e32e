//go:build release

package clients

import (
	"testing"
	"time"

	"queenmq/compat"
	"queenmq/compat/broker"
)

// This test runs kcat and the suite's cases that need a login against a SASL_SSL listener.
func TestSASLSSL(t *testing.T) {
	t.Parallel()
	binary, err := broker.Build(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	b, err := StartSecure(t.Context(), broker.Config{Binary: binary, DataDir: broker.TempDataDir(t)}, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Stop(40 * time.Second); err != nil {
			t.Error(err)
		}
	})
	if r := Run(t.Context(), b.WithCredentials(SecureClients()[0]), b.Kafka, t.Output()); r.Failed() {
		t.Errorf("%+v", r)
	}
	report, err := compat.Run(t.Context(), compat.Options{Brokers: []string{b.Kafka}, Login: b.Admin, Filter: "^(sasl|acls|quotas|delegation-tokens)/"})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range report.Cases {
		if c.Result != compat.Pass {
			t.Errorf("%s: %s: %s", c.Name, c.Result, c.Detail)
		}
	}
}
