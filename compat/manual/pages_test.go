//go:build long

package manual

import (
	"path/filepath"
	"regexp"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

//tier:target
func TestManualExamplesPrintWhatTheyShow(t *testing.T) {
	t.Parallel()
	for _, page := range manualPages(t)[1:] {
		t.Run(filepath.Base(page), func(t *testing.T) {
			t.Parallel()
			if len(consoleExamples(t, readRepoFile(t, page))) > 0 {
				dir := broker.TempDataDir(t)
				runPage(t, harness.Start(t, broker.Config{DataDir: dir}), dir, page)
			}
		})
	}
}

// A reader tries the pages on one broker, in the order of the README's tables.
func TestManualExamplesShareOneBroker(t *testing.T) {
	t.Parallel()
	dir := broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir})
	runPage(t, p, dir, "README.md")
	rows := regexp.MustCompile(`(?m)^\| \[.+?\]\((docs/.+?)\)`).FindAllStringSubmatch(readRepoFile(t, "README.md"), -1)
	if pages := manualPages(t)[1:]; len(rows) != len(pages) {
		t.Fatalf("the README's tables have %d rows for %d pages", len(rows), len(pages))
	}
	for _, row := range rows {
		runPage(t, p, dir, row[1])
	}
}
