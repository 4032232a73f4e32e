package compat

import (
	"testing"

	"queenmq/compat/internal/harness"
)

func TestMain(m *testing.M) { harness.RunTests(m) }

// TestSuite runs every case against COMPAT_SEEDS, or else against the real
// binary on a fresh database.
func TestSuite(t *testing.T) {
	t.Parallel()
	o := Options{Brokers: harness.Seeds(t), Timeout: harness.CaseMax}
	for _, c := range Cases() {
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			switch r := RunCase(t.Context(), o, c); r.Result {
			case Fail:
				t.Error(r.Detail)
			case Skip:
				reportSkip(t, r)
			default:
				t.Log(r.Detail)
			}
		})
	}
}
