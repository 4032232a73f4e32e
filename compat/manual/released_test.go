//go:build long

package manual

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/released"
)

// pagesWithInstalls run pip or npm, which takes too long for the gate.
var pagesWithInstalls = []string{"docs/schema-registry.md", "docs/python.md", "docs/node.md"}

// releasedEdition takes the manual of the newest release from git.
func releasedEdition(t *testing.T) edition {
	t.Helper()
	root, err := released.Extract(t.Context(), released.Newest, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return edition{root: root, breaks: knownBreaks, pagesWithSQL: []string{"docs/sql.md", "docs/timers.md"}}
}

// If an example fails here, repair the code. If the break is intended, add its upgrade step to the changelog, and
// the example to knownBreaks.
func TestReleasedExamplesStillWork(t *testing.T) {
	t.Parallel()
	e := releasedEdition(t)
	e.checkBreaks(t)
	t.Run("pages", func(t *testing.T) {
		t.Parallel()
		e.runPages(t, slices.DeleteFunc(e.listedPages(t), func(page string) bool { return slices.Contains(pagesWithInstalls, page) }))
	})
	t.Run("Go", func(t *testing.T) {
		t.Parallel()
		dir := broker.TempDataDir(t)
		p := harness.Start(t, broker.Config{DataDir: dir})
		pg, err := broker.Postgres(dir)
		if err != nil {
			t.Fatal(err)
		}
		e.run(t, t.TempDir(), p, e.goExamples(t), "DATABASE_URL="+pg.URL())
	})
}

// runPages runs pages in turn on one new broker.
func (e edition) runPages(t *testing.T, pages []string) {
	dir := broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir})
	for _, page := range pages {
		t.Run(filepath.Base(page), func(t *testing.T) { e.runPage(t, p, dir, page) })
	}
}

// silently returns a command that prints only if it fails.
func silently(command string) string {
	return fmt.Sprintf("output=$(%s 2>&1) || { echo \"$output\"; false; }\n", command)
}

// fixtureExamples start brokers of their own.
var fixtureExamples = []consoleExample{
	{location: "docs/examples/testing/test_customers.py:1", command: silently("pytest -p no:cacheprovider")},
	{location: "docs/examples/testing/customers.test.mjs:1", command: silently("node --test")},
}

// handlerPrelude makes a file of the handler in docs/go.md.
const handlerPrelude = `package handler
import ("context"; "database/sql"; "queenmq/queen/client")
var db *sql.DB
`

// goExamples build the Go blocks that use Queen's packages, and that no console block runs.
func (e edition) goExamples(t *testing.T) []consoleExample {
	t.Helper()
	example := func(page string, index int, file, prelude, command, output string) consoleExample {
		block := e.codeBlocks(t, page, "go")[index]
		save := fmt.Sprintf("mkdir %s\ncat >%s <<'EOF'\n%s%sEOF\n", filepath.Dir(file), file, prelude, block.code)
		return consoleExample{location(page, block.line), save + command, output}
	}
	return []consoleExample{
		// In a workspace, the build finds Queen's packages in Go's cache. A replaced module would be compiled again.
		{command: silently(`go mod init example`) + `go work init . "$QUEEN_SOURCE"` + "\n"},
		example("docs/go.md", 3, "embedding/main.go", "", "go run ./embedding 2>log || cat log\n", e.codeBlocks(t, "docs/go.md", "text")[0].code),
		example("docs/testing.md", 0, "testing/customers_test.go", "", silently("go test -vet=off -count=1 ./testing"), ""),
		example("docs/go.md", 2, "handler/handler.go", handlerPrelude, "go build ./handler\n", ""),
	}
}

// checkBreaks requires each known break to name an example, and an entry of the changelog that is newer than the release.
func (e edition) checkBreaks(t *testing.T) {
	t.Helper()
	locations := map[string]bool{}
	examples := slices.Concat(e.goExamples(t), fixtureExamples)
	for _, page := range e.listedPages(t) {
		examples = append(examples, e.consoleExamples(t, page)...)
	}
	for _, example := range examples {
		locations[example.location] = true
	}
	for _, page := range e.pagesWithSQL {
		for _, block := range e.codeBlocks(t, page, "sql") {
			locations[location(page, block.line)] = true
		}
	}
	for _, block := range e.walkthroughBlocks(t) {
		locations[location(securityPage, block.line)] = true
	}
	oneLine := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	newer, _, found := strings.Cut(readRepoFile(t, "CHANGELOG.md"), "\n## "+released.Newest+"\n")
	if !found {
		t.Fatalf("CHANGELOG.md has no heading for %s", released.Newest)
	}
	for at, known := range e.breaks {
		if !locations[at] {
			t.Errorf("knownBreaks lists %s, but no example of %s that runs here starts at that line", at, released.Newest)
		}
		if known.changelog == "" || !strings.Contains(oneLine(newer), oneLine(known.changelog)) {
			t.Errorf("%s is broken, but CHANGELOG.md lacks the entry %q above %s", at, known.changelog, released.Newest)
		}
	}
}
