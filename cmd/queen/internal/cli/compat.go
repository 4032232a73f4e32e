package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/loginflags"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/compat"
)

// CompatCommand runs the Kafka compatibility suite.
type CompatCommand struct {
	Brokers  []string      `env:"QUEEN_BROKERS" address:"kafka,plaintext" default:"127.0.0.1:9092" placeholder:"HOST:PORT" help:"Bootstrap addresses of any Kafka-protocol broker, including Apache Kafka (default: ${default})."`
	Filter   string        `env:"QUEEN_FILTER" placeholder:"REGEXP" help:"Run only the cases whose name matches."`
	Timeout  time.Duration `env:"QUEEN_TIMEOUT" default:"90s" help:"Time limit for each case."`
	Parallel int           `env:"QUEEN_PARALLEL" default:"4" help:"Number of cases to run concurrently."`
	Output   string        `env:"QUEEN_OUTPUT" short:"o" default:"text" enum:"text,json,table,auto" help:"Output format: text or json. table means text, and so does auto on a terminal."`
	List     bool          `env:"QUEEN_LIST" help:"Print the names of the cases and exit."`

	loginflags.KafkaFlags
}

// Validate checks the timeout and the parallelism.
func (c *CompatCommand) Validate() error {
	switch {
	case c.Timeout <= 0:
		return fmt.Errorf("--timeout is %s, must be positive", c.Timeout)
	case c.Parallel < 1:
		return fmt.Errorf("--parallel is %d, must be at least 1", c.Parallel)
	}
	return nil
}

// errCompat is returned if any case fails. The report has the details.
var errCompat = errors.New("not compatible: a case failed")

// Run prints the report and fails if any case failed. The suite creates topics and groups
// with the prefix "compat-", and deletes the topics afterward.
func (c *CompatCommand) Run(env *command.Env) error {
	if c.List {
		for _, k := range compat.Cases() {
			fmt.Fprintln(env.Stdout, k.Name)
		}
		return nil
	}
	login, err := c.Load()
	if err != nil {
		return err
	}
	o := compat.Options{Brokers: c.Brokers, Filter: c.Filter, Timeout: c.Timeout, Parallel: c.Parallel, Login: login}
	if !env.WantsJSON(c.Output) {
		o.Each = func(r compat.Result) { fmt.Fprint(env.Stdout, resultLine(r)) }
	}
	report, err := compat.Run(env.Ctx, o)
	if err != nil {
		return err
	}
	if env.WantsJSON(c.Output) {
		if err := json.NewEncoder(env.Stdout).Encode(report); err != nil {
			return fmt.Errorf("write the report: %w", err)
		}
	} else if _, err := fmt.Fprintln(env.Stdout, summary(report)); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	if report.Failed() {
		return errCompat
	}
	return nil
}

// resultLine formats one result. Failure details go on separate, indented lines.
func resultLine(r compat.Result) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%-4s %7.2fs  %s", r.Result, float64(r.MS)/1000, r.Name)
	switch {
	case r.Detail == "":
	case r.Result == compat.Fail:
		b.WriteString("\n        " + strings.ReplaceAll(r.Detail, "\n", "\n        "))
	default:
		b.WriteString("  (" + r.Detail + ")")
	}
	b.WriteByte('\n')
	return terminal.EscapeLines(b.String()) // details quote the broker
}

func summary(r compat.Report) string {
	n := make(map[compat.Outcome]int)
	for _, c := range r.Cases {
		n[c.Result]++
	}
	return fmt.Sprintf("%d passed, %d failed, %d not offered", n[compat.Pass], n[compat.Fail], n[compat.Skip])
}
