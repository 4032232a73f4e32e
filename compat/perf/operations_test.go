//go:build bench

package perf

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

const operationRounds = 3

// operationSite runs the lines of testdata/operations.txt, whose header describes them.
type operationSite struct {
	site
	sections  map[string][]string
	variables map[string]string
}

// operation is a timed line, with its best time at each size so far.
type operation struct {
	line  string
	best  []time.Duration
	bytes int // of the latest output
}

// growth is the time that the largest size adds to the smallest.
func (o *operation) growth() time.Duration { return o.best[len(o.best)-1] - o.best[0] }

// TestOperations times every command, route, console page and public SQL function while one broker
// grows to each size in SIZES. OPERATIONS is a regular expression that selects the rows to print.
func TestOperations(t *testing.T) {
	s := &operationSite{site: site{t: t, dir: broker.TempDataDir(t)}, sections: map[string][]string{}, variables: map[string]string{}}
	s.p = harness.Start(t, broker.Config{DataDir: s.dir})
	s.db = harness.Database(t.Context(), t, s.dir)
	s.variables["dir"], s.variables["database"] = s.dir, s.db.Config().ConnString()
	s.variables["partitions_ensure"] = string(s.mustRun(`SELECT proname FROM pg_proc WHERE proname LIKE 'partitions\_ensure\_________'`))
	s.readSections()
	s.checkCoverage()
	for _, line := range s.sections["once"] {
		s.mustRun(line)
	}
	var operations []*operation
	for _, line := range s.sections["timed"] {
		operations = append(operations, &operation{line: line})
	}
	sizes, filled := strings.Fields(cmp.Or(os.Getenv("SIZES"), "100 1000 10000")), 0
	for step, size := range sizes {
		n, err := strconv.Atoi(size)
		if err != nil || n <= filled || n%100 != 0 {
			t.Fatalf("SIZES: %q is not a larger multiple of 100", size)
		}
		began := time.Now()
		s.fill(filled, n)
		filled = n
		t.Logf("filled to %d in %s", n, time.Since(began).Round(time.Second))
		for round := range operationRounds {
			s.variables["i"] = strconv.Itoa(step*operationRounds + round + 1)
			for _, o := range operations {
				s.measure(o, step)
			}
		}
	}
	s.print(sizes, operations)
}

func (s *operationSite) readSections() {
	var section string
	for _, line := range s.matches("testdata/operations.txt", `(?m)^([^#\n].*)$`) {
		if line[0] == '[' {
			section = strings.Trim(line, "[]")
			continue
		}
		s.sections[section] = append(s.sections[section], line)
	}
}

// fill adds the things with the numbers from first to before end.
func (s *operationSite) fill(first, end int) {
	for _, line := range s.sections["fill"] {
		every, line, _ := strings.Cut(line, " ")
		stride, _ := strconv.Atoi(every)
		var calls errgroup.Group
		calls.SetLimit(8)
		if strings.HasPrefix(line, "SELECT") || strings.HasPrefix(line, "WITH") {
			calls.SetLimit(1) // they share a connection
		}
		for n := first; n < end; n += stride {
			calls.Go(func() error {
				output, err := s.run(numbered(line, n, stride))
				if err != nil {
					return fmt.Errorf("%w: %.300s", err, output)
				}
				return nil
			})
		}
		err := calls.Wait()
		if err != nil {
			s.t.Fatalf("%s: %v", line, err)
		}
	}
	s.makeDeadLetters()
	s.mustRun("ANALYZE")
}

// numbered replaces $n with first, and repeats the part between << and >> for count numbers.
func numbered(line string, first, count int) string {
	before, rest, _ := strings.Cut(line, "<<")
	part, after, repeats := strings.Cut(rest, ">>")
	var parts []string
	for n := first; repeats && n < first+count; n++ {
		parts = append(parts, strings.ReplaceAll(part, "$n", strconv.Itoa(n)))
	}
	return strings.ReplaceAll(before, "$n", strconv.Itoa(first)) + strings.Join(parts, ",") + after
}

// makeDeadLetters turns the messages of the queue "dead" into dead letters.
func (s *operationSite) makeDeadLetters() {
	for {
		popped := s.mustRun("GET /api/v1/pop/queue/dead?consumerGroup=dead&batch=1000")
		var lease struct{ Messages []map[string]any }
		_ = json.Unmarshal(popped, &lease) // an empty pop has no body
		if len(lease.Messages) == 0 {
			return
		}
		for i, m := range lease.Messages {
			lease.Messages[i] = map[string]any{"transactionId": m["transactionId"], "partitionId": m["partitionId"], "leaseId": m["leaseId"], "status": "dlq"}
		}
		body := map[string]any{"consumerGroup": "dead", "acknowledgments": lease.Messages}
		harness.Call(s.t.Context(), s.t, s.p, http.MethodPost, "/api/v1/ack/batch", body, nil, http.StatusOK)
	}
}

var (
	capturedFields = regexp.MustCompile(`"(leaseId|partitionId|transactionId|offset|deadLetterId|guid|id)": ?"?([^",}\s]+)`)
	// slowReads matches the lines that run only once if they take seconds. No later line depends on them.
	slowReads = regexp.MustCompile(`^SELECT \* `)
)

// measure runs an operation once, and keeps the fields of its output for later lines.
func (s *operationSite) measure(o *operation, step int) {
	if len(o.best) > step && o.best[step] > time.Second && slowReads.MatchString(o.line) {
		return
	}
	line, untimed := strings.CutPrefix(o.line, "- ")
	if !untimed {
		// Some queue is always changing in a large cluster, so no cache may count on an unchanged catalog.
		s.mustRun(`WITH c AS (UPDATE cluster SET catalog_version = catalog_version + 1 RETURNING catalog_version)
			UPDATE queues SET version = c.catalog_version FROM c WHERE name = 'q0' AND deleted_at IS NULL`)
	}
	began := time.Now()
	output, err := s.run(line)
	took := time.Since(began)
	if err != nil {
		s.t.Errorf("%s: %v: %.300q", line, err, output[max(0, bytes.Index(output, []byte("<main"))):])
	}
	for _, field := range slices.Backward(capturedFields.FindAllSubmatch(output[:min(len(output), 4096)], -1)) {
		s.variables[string(field[1])] = string(field[2])
	}
	if len(o.best) == step {
		o.best = append(o.best, took)
	}
	o.best[step], o.bytes = min(o.best[step], took), len(output)
}

func (s *operationSite) mustRun(line string) []byte {
	output, err := s.run(line)
	if err != nil {
		s.t.Fatalf("%s: %v: %.300s", line, err, output)
	}
	return output
}

// run runs a command, a request or a statement, and returns its output.
func (s *operationSite) run(line string) ([]byte, error) {
	line = os.Expand(line, func(name string) string { return s.variables[name] })
	verb, rest, _ := strings.Cut(line, " ")
	switch {
	case verb == "queen":
		args := strings.Fields(rest)
		if !strings.Contains(rest, " --data") { // the others connect to PostgreSQL
			args = slices.Insert(args, slices.Index(append(args, "--"), "--"), "--url", "http://"+s.p.HTTP)
		}
		return exec.CommandContext(s.t.Context(), harness.Executable(s.t), args...).CombinedOutput()
	case strings.HasPrefix(rest, "/"):
		path, body, _ := strings.Cut(rest, " ")
		return s.request(verb, path, body)
	}
	results, err := s.db.PgConn().Exec(s.t.Context(), line).ReadAll()
	var output []byte
	for _, result := range results {
		output = append(output, slices.Concat(slices.Concat(result.Rows...)...)...)
	}
	return output, err
}

var operationClient = &http.Client{
	Transport:     &http.Transport{MaxIdleConnsPerHost: 8},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

func (s *operationSite) request(method, path, body string) ([]byte, error) {
	contentType := "application/json"
	if strings.HasPrefix(path, "/console/") {
		contentType, body = "application/x-www-form-urlencoded", body+"&csrf=token"
	}
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.p.HTTP+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", contentType)
	req.Header.Set("Cookie", "queen_csrf"+req.URL.Port()+"=token")
	resp, err := operationClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	output, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= http.StatusBadRequest {
		err = fmt.Errorf("status %d", resp.StatusCode)
	}
	return output, err
}

// matches returns the groups of each match in the files, joined by spaces.
func (s *operationSite) matches(glob, pattern string) (found []string) {
	files, _ := filepath.Glob(glob)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			s.t.Fatal(err)
		}
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
			found = append(found, strings.Join(match[1:], " "))
		}
	}
	if found == nil {
		s.t.Fatalf("nothing in %s matches %s", glob, pattern)
	}
	return found
}

// checkCoverage fails for each route, command, function and view that is neither timed nor left out with a reason.
func (s *operationSite) checkCoverage() {
	const source = "../../queen/internal/"
	all := s.matches(source+"httpapi/routes.go", `method: "(\w+)", path: "(.*?)"`)
	for _, route := range s.matches(source+"console/routes.go", `"([A-Z]+ /.*?)"`) {
		all = append(all, strings.Replace(route, " ", " /console", 1))
	}
	for _, route := range s.matches(source+"registry/rest/routes.go", `\{"([A-Z]+)", "(.*?)"`) {
		all = append(all, strings.Replace(route, " ", " /registry/", 1))
	}
	all = append(all, s.matches("../../docs/cli.md", "(?m)^\\| `(queen[ a-z2-]*[a-z])")...)
	// A function or view is public if the manual names it.
	public := strings.Join(s.matches("../../docs/*.md", `\bqueen\.(\w+)`), ",")
	all = append(all, strings.Fields(string(s.mustRun(`SELECT DISTINCT 'queen.' || name || ' '
		FROM (SELECT proname FROM pg_proc WHERE pronamespace = 'queen'::regnamespace UNION SELECT viewname FROM pg_views) o (name)
		WHERE name = ANY ('{`+public+`}')`)))...)

	timed := strings.Join(s.sections["timed"], "\n")
	for _, name := range all {
		pattern := regexp.MustCompile(`\\\{\w+\\\}`).ReplaceAllString(regexp.QuoteMeta(name), `[^/? \n]+`)
		if regexp.MustCompile(`(?m)(^|^SELECT.* )` + pattern + `([ ?(]|$)`).MatchString(timed) {
			continue
		}
		i := slices.IndexFunc(s.sections["left out"], func(line string) bool {
			pattern, _, _ := strings.Cut(line, ": ")
			return regexp.MustCompile(pattern).MatchString(name)
		})
		if i < 0 {
			s.t.Errorf("%s is not timed; add it to testdata/operations.txt", name)
			continue
		}
		_, reason, _ := strings.Cut(s.sections["left out"][i], ": ")
		s.t.Logf("left out: %s: %s", name, reason)
	}
}

// print lists the operations, first those whose time has grown most.
func (s *operationSite) print(sizes []string, operations []*operation) {
	slices.SortStableFunc(operations, func(a, b *operation) int { return cmp.Compare(b.growth(), a.growth()) })
	selected := regexp.MustCompile(os.Getenv("OPERATIONS"))
	fmt.Printf("Best of %d, in ms\n\n| %s | Output, KB | Operation |\n|%s---|\n", operationRounds, strings.Join(sizes, " | "), strings.Repeat("---:|", len(sizes)+1))
	for _, o := range operations {
		if strings.HasPrefix(o.line, "- ") || !selected.MatchString(o.line) {
			continue
		}
		for _, took := range o.best {
			fmt.Printf("| %6.1f ", took.Seconds()*1000)
		}
		fmt.Printf("| %4d | `%.110s` |\n", o.bytes/1000, o.line)
	}
}
