//go:build long

package main

import (
	"regexp"
	"strings"

	"queenmq/cmd/queen/internal/command"
)

// tables checks the headings that a terminal gets, and those that scripts rely on in a pipe.
func (s cliSession) tables() {
	s.ok("topic create tabled --partitions 1", "tabled")
	s.expect("produce tabled", "m\n", 0, "")
	s.ok("group seek tablers tabled --to-start", "")
	for _, c := range []struct{ line, terminal, pipe string }{
		{"queue list --search tabled", "QUEUE PARTITIONS WINDOW CREATED", "NAMESPACE TASK PARTITIONS WINDOW CREATED QUEUE"},
		{"queue depth tabled", "PARTITION PENDING", "PENDING PARTITION"},
		{"queue partitions tabled", "PARTITION ID NUMBER START END", "ID NUMBER START END PARTITION"},
		{"queue browse tabled", "PARTITION OFFSET STATUS CREATED TRANSACTION ID DATA", "PARTITION OFFSET STATUS CREATED TRANSACTION ID KEY DATA"},
		{"topic describe tabled", "PARTITION NUMBER START END", "NUMBER START END PARTITION"},
		{"group list", "GROUP QUEUE LAG .*", "GROUP LAG OLDEST PARTITIONS BEHIND LEASES KIND QUEUE"},
		{"group get tablers", "QUEUE PARTITION OFFSET END LAG .*", "QUEUE OFFSET END LAG OLDEST LEASED UNTIL KIND PARTITION"},
		{"group describe tablers", "GROUP STATE .*", "STATE PROTOCOL ASSIGNOR MEMBERS LAG GROUP"},
		{"group seek tablers tabled --to-end", "PARTITION OFFSET", "OFFSET PARTITION"},
		{"timer schedule tabled later 1 --in 3650d", "TIMER KEY STATUS DUE", "STATUS DUE TIMER KEY"},
		{"timer list", "QUEUE PENDING FAILING", "PENDING FAILING QUEUE"},
		{"timer list tabled", "TIMER KEY DUE ATTEMPTS", "TIMER KEY DUE PARTITION ATTEMPTS ERROR"},
		{"acl list", "PRINCIPAL PERMISSION OPERATION HOST RESOURCE", "PERMISSION PRINCIPAL OPERATION HOST RESOURCE"},
		{"topic purge tabled --yes", "PARTITION PURGED START END", "PURGED START END PARTITION"},
	} {
		heading := func(words string) string { return "(?m)^" + strings.ReplaceAll(words, " ", " +") + "$" }
		s.ok(c.line+" -o table", heading(c.pipe))
		var out strings.Builder
		env := &command.Env{Ctx: s.Context(), Stdout: &out, Stderr: &out, Terminal: true}
		if code := command.Run(env, &commandLine{}, s.args(c.line)); code != 0 || !regexp.MustCompile(heading(c.terminal)).MatchString(out.String()) {
			s.Errorf("queen %s on a terminal: code %d, want the heading %q in\n%s", c.line, code, c.terminal, &out)
		}
	}
}
