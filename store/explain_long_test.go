//go:build long

package store_test

import (
	"testing"
)

// This test captures the executed plans of the hot statements with auto_explain, including those
// inside functions. No plan may scan a whole table, whether the tables have over 100,000 rows or
// none. A connection caches its plans, and may have made them while the tables were empty. Only the
// plans on full tables are compared with the golden files.
func TestHotStatementsEnterTablesByKey(t *testing.T) {
	t.Parallel()
	t.Run("empty", func(t *testing.T) {
		t.Parallel()
		testPlans(t, false)
	})
	t.Run("full", func(t *testing.T) {
		t.Parallel()
		testPlans(t, true)
	})
}
