package httpapi

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite openapi.json, and the tables of routes and options in the manual")

func readManual(t *testing.T, path string) string {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

func TestManualListsEveryRoute(t *testing.T) {
	t.Parallel()
	const path = "../../../docs/http-api.md"
	d := readDocument(t)
	var table strings.Builder
	table.WriteString("\n| Method | Path | Purpose | Permission |\n|---|---|---|---|\n")
	for _, r := range routes {
		fmt.Fprintf(&table, "| %s | `%s` | %s | %s |\n", r.method, r.path, d.operation(r.method, r.path)["summary"], r.needs.describe())
	}
	wantSection(t, path, "routes", table.String())
}

func TestManualListsEveryQueueOption(t *testing.T) {
	t.Parallel()
	var table strings.Builder
	table.WriteString("\n| Option | Default | Values | Meaning |\n|---|---|---|---|\n")
	for _, o := range queueOptions {
		values := ""
		switch o.DefaultValue().(type) {
		case int64:
			values = o.numbers()
		case float64:
			values = o.numbers()
		case []string:
			values = fmt.Sprint("An array of up to ", o.Max, " group names")
		}
		if o.Choices != nil {
			values = "`" + strings.Join(o.Choices, "`, `") + "`"
		}
		byDefault := fmt.Sprintf("`%v`", o.defaultValue())
		if o.defaultValue() == "" {
			byDefault = "Empty"
		}
		fmt.Fprintf(&table, "| `%s` | %s | %s | %s |\n", o.Name, byDefault, values, o.Help)
	}
	wantSection(t, "../../../docs/queues.md", "options", table.String())
}

// wantSection checks or updates the text between two markers of a page.
func wantSection(t *testing.T, path, name, text string) {
	t.Helper()
	page := readManual(t, path)
	around := regexp.MustCompile(`(?s)^(.*<!-- ` + name + `:[^\n]*\n).*(<!-- end ` + name + ` -->.*)$`).FindStringSubmatch(page)
	if around == nil {
		t.Fatalf("%s has no markers for the table of %s", path, name)
	}
	want := around[1] + text + "\n" + around[2]
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if page != want {
		t.Errorf("%s is out of date; run go test ./queen/internal/httpapi -run TestManual -update", path)
	}
}
