package manual

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// productSource returns the Go source of the binary, without tests.
func productSource(t *testing.T) string {
	t.Helper()
	var source strings.Builder
	for _, dir := range []string{"cmd", "dedup", "kafkawire", "queen", "store"} {
		err := fs.WalkDir(os.DirFS(repoRoot), dir, func(path string, _ fs.DirEntry, err error) error {
			if strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
				source.WriteString(readRepoFile(t, path))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return source.String()
}

// Readers search the page for the text that they see, so it must follow a reworded message.
func TestManualQuotesRealMessages(t *testing.T) {
	t.Parallel()
	source := productSource(t)
	symptom := regexp.MustCompile(`(?m)^\|([^|]*)\|`)
	for _, row := range symptom.FindAllStringSubmatch(readRepoFile(t, "docs/troubleshooting.md"), -1) {
		for i, quoted := range strings.Split(row[1], "`") {
			if i%2 == 0 || !strings.Contains(quoted, " ") {
				continue // not in backquotes, or a name
			}
			for part := range strings.SplitSeq(quoted, " … ") {
				if !strings.Contains(source, part) {
					t.Errorf("docs/troubleshooting.md quotes %q, which is not in the source", part)
				}
			}
		}
	}
}
