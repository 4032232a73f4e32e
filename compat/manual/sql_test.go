package manual

import (
	"testing"

	"queenmq/compat/internal/harness"
)

// runSQLExamples runs the sql blocks of a page in one session.
func runSQLExamples(t *testing.T, dataDir, page string) {
	t.Helper()
	conn := harness.Database(t.Context(), t, dataDir)
	for _, block := range fencedBlock.FindAllStringSubmatch(readRepoFile(t, page), -1) {
		if block[1] != "sql" {
			continue
		}
		if _, err := conn.Exec(t.Context(), block[2]); err != nil {
			t.Fatalf("%sfailed: %v", block[2], err)
		}
	}
}
