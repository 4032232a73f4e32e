package manual

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/clientinstall"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/level"
)

const repoRoot = "../.."

var fencedBlock = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")

// manualPages returns the paths of the README and the users' pages in docs, from the repository root.
func manualPages(t *testing.T) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(repoRoot, "docs", "*.md"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no pages in docs: %v", err)
	}
	pages := []string{"README.md"}
	for _, path := range paths {
		if name := filepath.Base(path); name != "architecture.md" {
			pages = append(pages, "docs/"+name)
		}
	}
	return pages
}

// edition is the manual of one commit. Its examples always run against the current code.
type edition struct {
	root   string                // has README.md and docs
	breaks map[string]knownBreak // by the location of the example that must fail
	// pagesWithSQL have sql blocks that run before their console blocks.
	pagesWithSQL []string
}

var current = edition{root: repoRoot, pagesWithSQL: []string{"docs/sql.md", "docs/timers.md"}}

func (e edition) read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(e.root, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func readRepoFile(t *testing.T, path string) string {
	t.Helper()
	return current.read(t, path)
}

// listedPages returns the README, and then the pages of its tables in their order.
func (e edition) listedPages(t *testing.T) []string {
	t.Helper()
	pages := []string{"README.md"}
	for _, row := range regexp.MustCompile(`(?m)^\| \[.+?\]\((docs/.+?)\)`).FindAllStringSubmatch(e.read(t, "README.md"), -1) {
		pages = append(pages, row[1])
	}
	return pages
}

// location names a line of a page, as in docs/jobs.md:12.
func location(page string, line int) string { return fmt.Sprintf("%s:%d", page, line) }

type codeBlock struct {
	line           int // of the first line of code
	language, code string
}

// codeBlocks returns the code blocks of a page in a language, or in all languages if that is empty.
func (e edition) codeBlocks(t *testing.T, page, language string) (blocks []codeBlock) {
	t.Helper()
	text := e.read(t, page)
	for _, m := range fencedBlock.FindAllStringSubmatchIndex(text, -1) {
		block := codeBlock{line: 1 + strings.Count(text[:m[4]], "\n"), language: text[m[2]:m[3]], code: text[m[4]:m[5]]}
		if language == "" || block.language == language {
			blocks = append(blocks, block)
		}
	}
	return blocks
}

type consoleExample struct{ location, command, output string }

// consoleExamples parses the console blocks of a page. A command starts with "$ " and
// continues after a line that ends in a backslash or a pipe. Its output follows.
func (e edition) consoleExamples(t *testing.T, page string) []consoleExample {
	t.Helper()
	var examples []consoleExample
	unparsed := strings.Count(e.read(t, page), "```console\n")
	for _, block := range e.codeBlocks(t, page, "console") {
		if !strings.HasPrefix(block.code, "$ ") {
			continue
		}
		unparsed--
		for i, line := range slices.Collect(strings.Lines(block.code)) {
			if command, ok := strings.CutPrefix(line, "$ "); ok {
				examples = append(examples, consoleExample{location: location(page, block.line+i), command: command})
				continue
			}
			last := &examples[len(examples)-1]
			if strings.HasSuffix(last.command, "\\\n") || strings.HasSuffix(last.command, "|\n") {
				last.command += line
			} else {
				last.output += line
			}
		}
	}
	if unparsed != 0 {
		t.Fatalf("%s: %d console blocks are indented, are not closed, or do not start with \"$ \"", page, unparsed)
	}
	return examples
}

// addressesOf replaces the default addresses with those of a broker.
func addressesOf(p *broker.Process) *strings.Replacer {
	return strings.NewReplacer("127.0.0.1:9092", p.Kafka, "localhost:9092", p.Kafka, "127.0.0.1:6632", p.HTTP, "localhost:6632", p.HTTP)
}

// run runs the commands in one shell, so that they can share variables.
func (e edition) run(t *testing.T, dir string, p *broker.Process, examples []consoleExample, env ...string) {
	t.Helper()
	source, err := filepath.Abs(repoRoot)
	if err != nil {
		t.Fatal(err)
	}
	binary, addresses := harness.Executable(t), addressesOf(p)
	var script strings.Builder
	for _, example := range examples {
		lines := example.command + "[ $? = 0 ]\n"
		if known, broken := e.breaks[example.location]; broken {
			lines = known.tolerate(example.command)
		}
		// A NUL byte ends the output of each command that succeeded.
		script.WriteString(addresses.Replace(lines) + "printf '\\0'\n")
	}
	cmd := exec.CommandContext(harness.Within(t, harness.CaseMax), "bash", "-euo", "pipefail", "-c", script.String())
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"), "QUEEN_URL=http://"+p.HTTP, "QUEEN_SOURCE="+source)
	cmd.Env = append(cmd.Env, env...)
	cmd.WaitDelay = harness.CaseMax / 10 // a hung client keeps the output pipe open after its shell is killed
	out, err := cmd.CombinedOutput()
	outputs := strings.Split(string(out), "\x00")
	for i, example := range examples {
		if i == len(outputs)-1 {
			t.Fatalf("%s: $ %sfailed: %v\n%s", example.location, example.command, err, outputs[i])
		}
		_, broken := e.breaks[example.location]
		switch want := addresses.Replace(example.output); {
		case broken && outputs[i] == want:
			t.Errorf(noLongerBroken, example.location)
		case !broken && outputs[i] != want:
			t.Errorf("%s: $ %sprinted:\n%sthe page says:\n%s", example.location, example.command, outputs[i], want)
		}
	}
	if err != nil {
		t.Error(err)
	}
}

// serializersPython is shared, because two tests must not install the same environment at once.
var serializersPython = sync.OnceValues(func() (string, error) {
	return clientinstall.Python(context.Background(), "../clients/confluent-serializers/requirements.txt")
})

// runPage runs the examples of a page against the broker with the given data directory.
func (e edition) runPage(t *testing.T, p *broker.Process, dataDir, page string) {
	t.Helper()
	if slices.Contains(e.pagesWithSQL, page) {
		e.runSQLExamples(t, dataDir, page)
	}
	pg, err := broker.Postgres(dataDir)
	if err != nil {
		t.Fatal(err)
	}
	files, examples := e.read(t, page), e.consoleExamples(t, page)
	switch page {
	case "README.md", "docs/getting-started.md":
		// On a busy machine, the worker could reach its idle timeout before the push from SQL is published.
		const awaitOutbox = `until [ "$(psql "$DATABASE_URL" -Atc 'SELECT count(*) FROM queen.outbox_pending')" = 0 ]; do sleep 0.1; done` + "\n"
		if i := slices.IndexFunc(examples, func(x consoleExample) bool { return strings.Contains(x.command, "queen.push(") }); i >= 0 {
			examples = slices.Insert(examples, i+1, consoleExample{location: examples[i].location + ", then", command: awaitOutbox})
		}
	case "docs/sql.md":
		if level.Choose(true, false) { // the import starts 500 processes under leases of 2 seconds, so it needs a quiet machine
			examples = slices.DeleteFunc(examples, func(x consoleExample) bool { return strings.Contains(x.command, "import") })
		}
	case "docs/schema-registry.md":
		python, err := serializersPython()
		if err != nil {
			t.Fatal(err)
		}
		activate := consoleExample{command: "PATH='" + filepath.Dir(python) + "':$PATH\n"}
		files, examples = addressesOf(p).Replace(files), append([]consoleExample{activate}, examples...)
	}
	e.run(t, exampleDir(t, files), p, examples, "DATABASE_URL="+pg.URL())
}

// The image's test in cmd/queen/packaging passes the addresses of its container in these flags, and its database in DATABASE_URL.
var (
	readmeKafka = flag.String("readme.kafka", "", "run the README's examples on the empty broker with this Kafka address")
	readmeHTTP  = flag.String("readme.http", "", "the HTTP address of that broker")
)

func TestManualReadmeExamplesPrintWhatTheyShow(t *testing.T) {
	t.Parallel()
	if *readmeKafka != "" {
		current.run(t, t.TempDir(), &broker.Process{Kafka: *readmeKafka, HTTP: *readmeHTTP}, current.consoleExamples(t, "README.md"))
		return
	}
	dir := broker.TempDataDir(t)
	current.runPage(t, harness.Start(t, broker.Config{DataDir: dir}), dir, "README.md")
}

func TestManualReadmeIsShortAndListsEveryPage(t *testing.T) {
	t.Parallel()
	readme := readRepoFile(t, "README.md")
	if n := strings.Count(readme, "\n"); n > 200 {
		t.Errorf("README.md has %d lines, want at most 200", n)
	}
	if len(current.consoleExamples(t, "README.md")) == 0 {
		t.Error("README.md has no examples")
	}
	for _, page := range manualPages(t)[1:] {
		if !strings.Contains(readme, "]("+page+")") {
			t.Errorf("README.md does not link to %s", page)
		}
	}
}
