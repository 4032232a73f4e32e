//go:build release

package manual

import (
	"path/filepath"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

func TestManualExamplesPrintWhatTheyShow(t *testing.T) {
	t.Parallel()
	for _, page := range manualPages(t)[1:] {
		t.Run(filepath.Base(page), func(t *testing.T) {
			t.Parallel()
			if len(current.consoleExamples(t, page)) > 0 {
				dir := broker.TempDataDir(t)
				current.runPage(t, harness.Start(t, broker.Config{DataDir: dir}), dir, page)
			}
		})
	}
}

// A reader tries the pages on one broker, in the order of the README's tables.
func TestManualExamplesShareOneBroker(t *testing.T) {
	t.Parallel()
	dir := broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir})
	listed := current.listedPages(t)
	if pages := manualPages(t); len(listed) != len(pages) {
		t.Fatalf("the README's tables have %d rows for %d pages", len(listed)-1, len(pages)-1)
	}
	for _, page := range listed {
		current.runPage(t, p, dir, page)
	}
}
