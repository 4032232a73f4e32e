package store

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

// TestFilesSayWhatTheyPromise checks the conventions of the .sql files. Each has a header. A
// function is named like its file, lists its locks and pins its search path.
func TestFilesSayWhatTheyPromise(t *testing.T) {
	t.Parallel()
	if stray, _ := filepath.Glob("schema/functions/*.sql"); stray != nil {
		t.Errorf("%v would not be installed: move each to the directory of its subject", stray)
	}
	functions := map[string]string{}
	for _, dir := range []string{"query", "schema", "schema/functions/*"} {
		names, err := filepath.Glob(dir + "/*.sql")
		if err != nil || len(names) == 0 {
			t.Fatalf("%s: %d files, %v", dir, len(names), err)
		}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.HasPrefix(string(text), "-- ") {
				t.Errorf("%s has no header", name)
			}
			fn := strings.TrimSuffix(filepath.Base(name), ".sql")
			if !strings.HasPrefix(dir, "schema/functions") || fn == "current" {
				continue
			}
			if other, ok := functions[fn]; ok {
				t.Errorf("%s and %s define the same function", other, name)
			}
			functions[fn] = name
			if !statementName.MatchString(fn) || !strings.HasPrefix(string(text), "-- "+fn+" ") {
				t.Errorf("%s: file, header and function must share a name without a number", name)
			}
			// PostgreSQL inlines a read-only SQL function only if it has no SET. It then uses its caller's search_path.
			searchPath := `(?m)^SET search_path FROM CURRENT$|^LANGUAGE sql STABLE SECURITY INVOKER$`
			if slices.Contains([]string{"append_one", "append_fast", "share_apply_one", "acks_fast", "claims_fast"}, fn) {
				searchPath = `sets no search_path` // the header says why
			}
			for _, need := range []string{`(?m)^CREATE FUNCTION ` + fn + `\(`, `VOLATILE SECURITY INVOKER|(?s)-- Locks: none.*STABLE SECURITY INVOKER`, searchPath, `(?m)^-- Locks: `, `(?m)^AS \$\$`} {
				if !regexp.MustCompile(need).Match(text) {
					t.Errorf("%s lacks %q", name, need)
				}
			}
		}
	}
}

func TestQueryFilesAreSplitByName(t *testing.T) {
	t.Parallel()
	read := func(second string) (map[string]sqlText, error) {
		return readStatements(fstest.MapFS{
			"query/a.sql": {Data: []byte("-- Subject.\n\n-- name: one\n-- Header.\nSELECT 1\n\n-- name: two\nSELECT 2\n")},
			"query/b.sql": {Data: []byte(second)},
		})
	}
	want := map[string]string{"one": "-- name: one\n-- Header.\nSELECT 1\n", "two": "-- name: two\nSELECT 2\n", "three": "-- name: three\nSELECT 3\n"}
	if got, err := read("-- name: three\nSELECT 3"); err != nil || !maps.EqualFunc(got, want, func(s sqlText, text string) bool { return s.text == text }) {
		t.Errorf("got %v, %v; want %q", got, err, want)
	}
	for _, text := range []string{"-- name: one\nSELECT 3", "-- name:\nSELECT 3", "-- name: three :one\nSELECT 3", "-- name: three\n\n"} {
		if _, err := read(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

// With the same name on both sides of =>, a value cannot reach another parameter of the function.
func TestStatementsHaveAHeaderAndNameTheirParameters(t *testing.T) {
	t.Parallel()
	files, err := readFiles(queryFiles, queryPattern)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if found := regexp.MustCompile(`\$\d+`).FindAllString(f.text, -1); found != nil {
			t.Errorf("query/%s.sql has %q: write a parameter as @name", f.name, found)
		}
	}
	argument := regexp.MustCompile(`p_(\w+) => \$(\d+)`)
	for name, s := range sqlTexts {
		if !strings.HasPrefix(s.text, "-- name: "+s.name+"\n-- ") {
			t.Errorf("%s has no header", name)
		}
		for _, m := range argument.FindAllStringSubmatch(s.text, -1) {
			if n, _ := strconv.Atoi(m[2]); s.params[n-1] != m[1] {
				t.Errorf("%s passes @%s as p_%s", name, s.params[n-1], m[1])
			}
		}
	}
}

func TestArgumentsAreBoundByName(t *testing.T) {
	t.Parallel()
	s := numberParams("test", "SELECT f(p_a => @a, p_b_c => @b_c::text) WHERE @d @> @a")
	if want := "SELECT f(p_a => $1, p_b_c => $2::text) WHERE $3 @> $1"; s.text != want {
		t.Errorf("got %q, want %q", s.text, want)
	}
	if got := s.bind(namedArgs{{"d", nil}, {"b_c", 2}, {"a", 1}}); !slices.Equal(got, []any{1, 2, nil}) {
		t.Errorf("got %v", got)
	}
	for what, args := range map[string]namedArgs{
		"missing":  {{"a", 1}, {"b_c", 2}},
		"extra":    {{"a", 1}, {"b_c", 2}, {"d", 3}, {"e", 4}},
		"unknown":  {{"a", 1}, {"b_c", 2}, {"e", 3}},
		"repeated": {{"a", 1}, {"b_c", 2}, {"a", 3}},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			defer func() {
				if recover() == nil {
					t.Error("bind accepted the arguments")
				}
			}()
			s.bind(args)
		})
	}
}

// lookedUp matches the one way in which a migration's function can reach an internal one.
var lookedUp = regexp.MustCompile(`newest_function\('(\w+)'\)`)

func TestEachFunctionIsCalled(t *testing.T) {
	t.Parallel()
	callers, err := readFiles(queryFiles, queryPattern)
	if err != nil {
		t.Fatal(err)
	}
	migrations, err := shippedFiles(migrationFiles, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range migrations {
		for _, m := range lookedUp.FindAllStringSubmatch(f.text, -1) {
			callers = append(callers, sqlFile{f.name, m[1] + "()"})
		}
	}
	callers = append(callers, sqlFile{"the next feature level", "feature_level_use()"})
	unused, call := functionSources(), regexp.MustCompile(`(\w+)\(`)
	for ; len(callers) > 0; callers = callers[1:] {
		for _, m := range call.FindAllStringSubmatch(sqlComment.ReplaceAllString(callers[0].text, ""), -1) {
			if text, ok := unused[m[1]]; ok {
				delete(unused, m[1])
				callers = append(callers, sqlFile{m[1], text})
			}
		}
	}
	for name := range unused {
		t.Errorf("nothing calls %s: delete it", name)
	}
}

// PostgreSQL would find these mistakes only when the statement first runs, and a name in a string perhaps never.
func TestEveryCallGetsItsSuffix(t *testing.T) {
	t.Parallel()
	sources := functionSources()
	for _, o := range currentObjects() {
		if sources[o.name] != "" {
			t.Errorf("the function %s has the name of the %s, which could get its suffix", o.name, o.label)
		}
	}
	files, err := shippedFiles(migrationFiles, shippedFunctions())
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range sqlTexts {
		files = append(files, sqlFile{s.name, s.text})
	}
	released, call := releasedChecksums(t), regexp.MustCompile(`\b(\w+?)(?:_\d)?\s*\(|'(\w+_\w+)'`)
	for _, f := range files {
		for _, m := range call.FindAllStringSubmatch(lookedUp.ReplaceAllString(sqlComment.ReplaceAllString(f.text, ""), ""), -1) {
			if sources[strings.ToLower(m[1]+m[2])] != "" && released[f.name] == "" {
				t.Errorf("%s has %q: write the plain name directly before the parenthesis, and not in a migration", f.name, m[0])
			}
		}
	}
}

// bareStatus matches a status or the like that is set to a number or compared with one, and any list of numbers after IN.
var bareStatus = regexp.MustCompile(`(?i)(status|verdict|outcome|type|kind)\w*(\[\w+\]|')?\)?(::\w+)? *(:=|=>|[<>]?=|<>|[<>,]|WHEN|(NOT )?IN \(|(&&|@>|<@) '\{|(=|<>) (ANY|ALL) \('\{) *\d+` +
	`|\bIN \([\d, ]+\)|\b\d+(::\w+)? AS (status|verdict|outcome|type|kind)`)

func TestFunctionsNameTheirStatuses(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"v_status := 3;", "IF a.verdict <> 0", "outcomes[i] IN (0, 3)", "'status', 1", "x.status = ANY ('{0, 1}')", "2::smallint AS status",
		"v_type IN (3, 6)", "v NOT IN (3)", "v_type <= 1", "CASE v_type WHEN 2 THEN", "p_outcomes && '{1, 2}'",
	} {
		if !bareStatus.MatchString(line) {
			t.Errorf("the number in %q is not found", line)
		}
	}
	for name, text := range functionSources() {
		if found := bareStatus.FindAllString(sqlComment.ReplaceAllString(text, ""), -1); found != nil {
			t.Errorf("%s has %q: use a text, or a constant such as c_duplicate", name, found)
		}
	}
}

// Some stored JSON has arrays for objects. Each such shape has one reader, which names its fields.
func TestFunctionsReadJSONByName(t *testing.T) {
	t.Parallel()
	position, sources := regexp.MustCompile(`->>? *[1-9]|#>>? *'\{\d`), functionSources()
	sources["acks_apply"] = strings.Replace(sources["acks_apply"], "e -> 1 = '1' AS live", "", 1) // the result of acks_fast
	for name, s := range sqlTexts {
		sources["the statement "+name] = s.text
	}
	for name, text := range sources {
		if found := position.FindAllString(text, -1); found != nil && !slices.Contains([]string{"stored_grants", "lease_grants"}, name) {
			t.Errorf("%s has %q: use an object with named fields", name, found)
		}
	}
}

// PostgreSQL would take a misspelled name for one that never occurs.
func TestAcksUseOnlyKnownOutcomesAndVerdicts(t *testing.T) {
	t.Parallel()
	sources, word := functionSources(), regexp.MustCompile(`[a-z_]+`)
	known := map[string][]string{"outcome": outcomeNames[:]}
	for _, m := range regexp.MustCompile(`(?:THEN|ELSE) '(\w+)'`).FindAllStringSubmatch(sources["ack_verdict"], -1) {
		known["verdict"] = append(known["verdict"], m[1])
	}
	handlesAcks := regexp.MustCompile(`\w+_verdict\(|p_acks?\b|p_outcomes|'outcomes?'|retry_delay\(`)
	use := regexp.MustCompile(`(outcome|verdict)s?(?:\([^()]*\))?(?: = | <> | && | WHEN | (?:NOT )?IN \(|', (?:ARRAY\[)?)('[^']*'(?:, '\w+')*)`)
	for name, text := range sources {
		for _, m := range use.FindAllStringSubmatch(text, -1) {
			for _, value := range word.FindAllString(m[2], -1) {
				if handlesAcks.MatchString(text) && !slices.Contains(known[m[1]], value) {
					t.Errorf("%s has the %s %q, want one of %q", name, m[1], value, known[m[1]])
				}
			}
		}
	}
}
