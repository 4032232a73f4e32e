package cli

import (
	"strings"
	"testing"

	"queenmq/cmd/queen/internal/command"
)

func TestWorkRejectsAnInvalidCommandLine(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"q":                       `expected "<command> ..."`,
		"q --":                    "then -- and the program",
		"q no-such-program -c 1":  "then -- and the program",
		"q --concurency 2 -- cat": "unknown flag --concurency",
		"q --require-complete --result-queue r -- cat": "cannot be combined",
		"a b -- cat":                       "add --then QUEUE",
		"a --then b --then a -- cat":       "must name another queue",
		"q -c 0 -- cat":                    "--concurrency is 0",
		"q --lease 1500ms -- cat":          "--lease is 1.5s",
		"q --timeout=-1s -- cat":           "negative",
		"q --output-timeout 0s -- cat":     "--output-timeout is 0s",
		"q --fallback-url ftp://x -- cat":  `--fallback-url is "ftp://x"`,
		"q -c 2 -- no-such-program --help": `cannot run "no-such-program"`,

		"q --url http://127.0.0.1:1,http://127.0.0.1:2 -- cat": "--url takes one URL",
		"q --url 127.0.0.1:1,127.0.0.1:2 -- cat":               "takes one URL, not a list",
		"q --url http://127.0.0.1:1/,127.0.0.1:2 -- absent":    "takes one URL, not a list",
	} {
		if code, _, log := runQueen(strings.Fields("work " + line)...); code != command.ExitUsage || !strings.Contains(log, want) {
			t.Errorf("queen work %s: code %d, %q; want %q", line, code, log, want)
		}
	}
}
