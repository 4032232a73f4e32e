package manual

import (
	"testing"

	"queenmq/compat/internal/harness"
)

// runSQLExamples runs the sql blocks of a page in one session, except those that name a file.
func (e edition) runSQLExamples(t *testing.T, dataDir, page string) {
	t.Helper()
	conn := harness.Database(t.Context(), t, dataDir)
	for _, block := range e.codeBlocks(t, page, "sql") {
		if fileComment.MatchString(block.code) {
			continue
		}
		at := location(page, block.line)
		_, err := conn.Exec(t.Context(), block.code)
		if known, broken := e.breaks[at]; broken {
			if err == nil {
				t.Errorf(noLongerBroken, at)
				continue
			}
			_, err = conn.Exec(t.Context(), "ROLLBACK; "+known.upgraded)
		}
		if err != nil {
			t.Fatalf("%s: %sfailed: %v", at, block.code, err)
		}
	}
}
