package command

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestASyntaxErrorNamesItsCause(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"topics:\n\tcustomers:\n\t\tpartitions: 6\n":       "line 2 is indented with a tab",
		"topics:\r\n  customers:\r\n  \tpartitions: 6\r\n": "line 3 is indented with a tab",
		"data-dir: /srv\n\tlog-level: info\n":              "line 2 is indented with a tab",
		"http-allowed-hosts:\n  -\ta\n":                    "line 2 is indented with a tab",
		"data-dir:\t/srv\t# a comment\n":                   "<nil>",
		"data-dir:\u00a0/srv\nlog-level: info\n":           "line 1 has a no-break space",
		"```yaml\ndata-dir: /srv\n```\n":                   "line 1 is a Markdown code fence",
		"data-dir: @srv\n":                                 "quote values",
	} {
		path := filepath.Join(t.TempDir(), "queen.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readSettings(path); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}
