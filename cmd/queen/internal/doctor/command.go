package doctor

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/database"
	"queenmq/cmd/queen/internal/loginflags"
	"queenmq/cmd/queen/internal/storage"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/store"
)

// Command is queen doctor. Its flags and variables have the same names as those of queen serve.
type Command struct {
	database.Flags
	storage.StoreFlag
	storage.LimitFlag

	TLSCert     string `env:"QUEEN_TLS_CERT" name:"tls-cert" placeholder:"FILE" help:"The broker's certificate chain."`
	TLSKey      string `env:"QUEEN_TLS_KEY" name:"tls-key" placeholder:"FILE" help:"Private key of --tls-cert."`
	TLSClientCA string `env:"QUEEN_TLS_CLIENT_CA" name:"tls-client-ca" placeholder:"FILE" help:"Certificates with which the broker verifies clients."`
	loginflags.StoreFlags

	Skip   []string `env:"QUEEN_SKIP" placeholder:"CHECK" help:"Checks to leave out, such as dumps, separated by commas. Use it with --strict for warnings that you have accepted."`
	Strict bool     `env:"QUEEN_STRICT" help:"Exit 1 for warnings too."`
	Output string   `env:"QUEEN_OUTPUT" short:"o" default:"auto" enum:"auto,table,json" help:"Output format: ${enum}. auto prints a table on a terminal and JSON otherwise."`
}

// Validate rejects an unknown check. It also keeps the check database, without which an unreachable server would pass.
func (c *Command) Validate() error {
	if err := c.CheckLimit(); err != nil {
		return err
	}
	var names []string
	for _, check := range checks {
		if check.name != "database" {
			names = append(names, check.name)
		}
	}
	for _, name := range c.Skip {
		if !slices.Contains(names, name) {
			return fmt.Errorf("--skip has %q, must be among: %s", name, strings.Join(names, ", "))
		}
	}
	return nil
}

// diagnoseTimeout limits the queries, in case the server stops responding.
const diagnoseTimeout = time.Minute

// Run prints the findings of all checks.
func (c *Command) Run(env *command.Env) error {
	f := &facts{flags: c, now: time.Now(), version: env.Version}
	f.dbErr = database.Attach(env.Ctx, c.Flags, env.Version, env.Log, func(cfg store.Config) (err error) {
		ctx, cancel := context.WithTimeout(env.Ctx, diagnoseTimeout)
		defer cancel()
		f.db, err = store.Diagnose(ctx, cfg)
		return err
	})
	findings := runChecks(env.Ctx, f)
	write := writeTable
	if env.WantsJSON(c.Output) {
		write = writeJSON
	}
	if err := write(env.Stdout, findings); err != nil {
		return err
	}
	counts := map[string]int{}
	for _, found := range findings {
		counts[found.Status]++
	}
	if counts[statusFail] > 0 || c.Strict && counts[statusWarn] > 0 {
		return fmt.Errorf("failures: %d, warnings: %d", counts[statusFail], counts[statusWarn])
	}
	return nil
}

func writeJSON(w io.Writer, findings []finding) error {
	text, err := json.MarshalIndent(findings, "", "  ")
	if err == nil {
		_, err = fmt.Fprintln(w, terminal.EscapeJSON(string(text)))
	}
	return err
}

func writeTable(w io.Writer, findings []finding) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "STATUS\tCHECK\tDETAIL")
	for _, f := range findings {
		if f.Fix == "" {
			fmt.Fprintf(table, "%s\t%s\t%s\n", f.Status, f.Check, terminal.Escape(f.Detail))
		} else {
			fmt.Fprintf(table, "%s\t%s\t%s\n\t\tfix: %s\n", strings.ToUpper(f.Status), f.Check, terminal.Escape(f.Detail), terminal.Escape(f.Fix))
		}
	}
	return table.Flush()
}
