package manual

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/clientinstall"
	"queenmq/compat/internal/harness"
)

const repoRoot = "../.."

var fencedBlock = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")

// manualPages returns the paths of the README and the pages in docs, from the repository root.
func manualPages(t *testing.T) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(repoRoot, "docs", "*.md"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no pages in docs: %v", err)
	}
	pages := []string{"README.md"}
	for _, path := range paths {
		pages = append(pages, "docs/"+filepath.Base(path))
	}
	return pages
}

func readRepoFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(repoRoot, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

type consoleExample struct{ command, output string }

// consoleExamples parses the console blocks of a page. A command starts with "$ " and
// continues after a line that ends in a backslash or a pipe. Its output follows.
func consoleExamples(t *testing.T, text string) []consoleExample {
	t.Helper()
	var examples []consoleExample
	unparsed := strings.Count(text, "```console\n")
	for _, block := range fencedBlock.FindAllStringSubmatch(text, -1) {
		if block[1] != "console" || !strings.HasPrefix(block[2], "$ ") {
			continue
		}
		unparsed--
		for line := range strings.Lines(block[2]) {
			if command, ok := strings.CutPrefix(line, "$ "); ok {
				examples = append(examples, consoleExample{command: command})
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
		t.Fatalf("%d console blocks are indented, are not closed, or do not start with \"$ \"", unparsed)
	}
	return examples
}

// addressesOf replaces the default addresses with those of a broker.
func addressesOf(p *broker.Process) *strings.Replacer {
	return strings.NewReplacer("127.0.0.1:9092", p.Kafka, "localhost:9092", p.Kafka, "127.0.0.1:6632", p.HTTP, "localhost:6632", p.HTTP)
}

// runExamples runs the commands in one shell, so that they can share variables.
func runExamples(t *testing.T, p *broker.Process, examples []consoleExample) {
	t.Helper()
	runExamplesIn(t, t.TempDir(), p, examples)
}

// runExamplesIn is runExamples in a given directory, with further variables.
func runExamplesIn(t *testing.T, dir string, p *broker.Process, examples []consoleExample, env ...string) {
	t.Helper()
	binary := harness.Executable(t)
	addresses := addressesOf(p)
	var script strings.Builder
	for _, e := range examples {
		// A NUL byte ends the output of each command that succeeded.
		script.WriteString(addresses.Replace(e.command) + "[ $? = 0 ]; printf '\\0'\n")
	}
	cmd := exec.CommandContext(harness.Within(t, harness.CaseMax), "bash", "-euo", "pipefail", "-c", script.String())
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"), "QUEEN_URL=http://"+p.HTTP)
	cmd.Env = append(cmd.Env, env...)
	cmd.WaitDelay = harness.CaseMax / 10 // a hung client keeps the output pipe open after its shell is killed
	out, err := cmd.CombinedOutput()
	outputs := strings.Split(string(out), "\x00")
	for i, e := range examples {
		if i == len(outputs)-1 {
			t.Fatalf("$ %sfailed: %v\n%s", e.command, err, outputs[i])
		}
		if want := addresses.Replace(e.output); outputs[i] != want {
			t.Errorf("$ %sprinted:\n%sthe page says:\n%s", e.command, outputs[i], want)
		}
	}
	if err != nil {
		t.Error(err)
	}
}

// runPage runs the examples of a page against the broker with the given data directory.
func runPage(t *testing.T, p *broker.Process, dataDir, page string) {
	t.Helper()
	if page == "docs/outbox.md" || page == "docs/timers.md" {
		runSQLExamples(t, dataDir, page)
	}
	pg, err := broker.Postgres(dataDir)
	if err != nil {
		t.Fatal(err)
	}
	text := readRepoFile(t, page)
	files, examples := text, consoleExamples(t, text)
	if page == "docs/schema-registry.md" {
		python, err := clientinstall.Python(t.Context(), "../clients/confluent-serializers/requirements.txt")
		if err != nil {
			t.Fatal(err)
		}
		activate := consoleExample{command: "PATH='" + filepath.Dir(python) + "':$PATH\n"}
		files, examples = addressesOf(p).Replace(text), append([]consoleExample{activate}, examples...)
	}
	source, err := filepath.Abs(repoRoot)
	if err != nil {
		t.Fatal(err)
	}
	runExamplesIn(t, exampleDir(t, files), p, examples, "DATABASE_URL="+pg.URL(), "QUEEN_SOURCE="+source)
}

// The image's test in cmd/queen/packaging passes the addresses of its container in these flags, and its database in DATABASE_URL.
var (
	readmeKafka = flag.String("readme.kafka", "", "run the README's examples on the empty broker with this Kafka address")
	readmeHTTP  = flag.String("readme.http", "", "the HTTP address of that broker")
)

func TestManualReadmeExamplesPrintWhatTheyShow(t *testing.T) {
	t.Parallel()
	if *readmeKafka != "" {
		runExamples(t, &broker.Process{Kafka: *readmeKafka, HTTP: *readmeHTTP}, consoleExamples(t, readRepoFile(t, "README.md")))
		return
	}
	dir := broker.TempDataDir(t)
	runPage(t, harness.Start(t, broker.Config{DataDir: dir}), dir, "README.md")
}

func TestManualReadmeIsShortAndListsEveryPage(t *testing.T) {
	t.Parallel()
	readme := readRepoFile(t, "README.md")
	if n := strings.Count(readme, "\n"); n > 200 {
		t.Errorf("README.md has %d lines, want at most 200", n)
	}
	if len(consoleExamples(t, readme)) == 0 {
		t.Error("README.md has no examples")
	}
	for _, page := range manualPages(t)[1:] {
		if !strings.Contains(readme, "]("+page+")") {
			t.Errorf("README.md does not link to %s", page)
		}
	}
}
