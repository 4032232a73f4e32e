package benchcmd

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"queenmq/cmd/queen/bench"
	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/database"
	"queenmq/store/localpg"
)

// runner holds the flags and state shared by all benchmarks.
type runner struct {
	Rounds   int           `env:"QUEEN_ROUNDS" default:"10" placeholder:"N" help:"Number of rounds per target (default: ${default})."`
	Duration time.Duration `env:"QUEEN_DURATION" default:"5s" placeholder:"TIME" help:"Measured duration of each round, after a short warm-up (default: ${default})."`
	Verify   bool          `env:"QUEEN_VERIFY" help:"Read all records back at the end and verify their count and checksums."`
	Output   string        `short:"o" env:"QUEEN_OUTPUT" default:"text" enum:"text,json,table,auto" help:"Format of the report on stdout: text or json. table means text, and so does auto on a terminal."`

	Serve          bool              `env:"QUEEN_SERVE" help:"Start a temporary broker on free ports and benchmark it."`
	DatabaseURL    database.Location `env:"QUEEN_DATABASE_URL" name:"database-url" placeholder:"URL" help:"URL of the broker's PostgreSQL, used to run the baseline and to report its settings."`
	DatabaseSchema database.Schema   `env:"QUEEN_DATABASE_SCHEMA" name:"database-schema" placeholder:"NAME" help:"Existing schema in which to create and drop the baseline's tables (default: a temporary schema)."`
	DataDir        database.Location `env:"QUEEN_DATA_DIR" name:"data-dir" placeholder:"DIR" help:"Data directory of a running broker, as an alternative to --database-url."`
	Connections    int               `env:"QUEEN_CONNECTIONS" default:"8" placeholder:"N" help:"Number of PostgreSQL connections for the baseline (default: ${default})."`
	Row            int               `env:"QUEEN_ROW" default:"0" placeholder:"BYTES" help:"Row size for the baseline. 0 tries 64 KiB, 256 KiB and 1 MiB and uses the fastest."`

	// child is set with --serve, and engine with --engine.
	child      *ChildBroker
	engine     *localEngine
	conditions bench.Conditions

	discard int           // number of warm-up rounds
	turn    time.Duration // time before switching sides, or 0 for a whole round; see bench.Plan
}

// Validate checks the limits that keep every run finite.
func (c *runner) Validate() error {
	switch {
	case c.Rounds < 1 || c.Rounds > bench.RoundsMax:
		return fmt.Errorf("--rounds is %d, must be 1 to %d", c.Rounds, bench.RoundsMax)
	case c.Duration < 10*time.Millisecond || c.Duration > bench.DurationMax:
		return fmt.Errorf("--duration is %s, must be 10ms to %s", c.Duration, bench.DurationMax)
	case c.Connections < 1 || c.Connections > 64:
		return fmt.Errorf("--connections is %d, must be 1 to 64", c.Connections)
	case c.Row != 0 && (c.Row < 1<<10 || c.Row > 64<<20):
		return fmt.Errorf("--row is %d, must be 0 or 1024 to %d", c.Row, 64<<20)
	case c.Serve && (c.DatabaseURL != "" || c.DataDir != ""):
		return errors.New("--serve creates its own database; remove --database-url and --data-dir")
	}
	return nil
}

// gcPercent makes the load generator collect garbage less often than Go's default. It trades
// memory for CPU time, which the broker under test needs.
const gcPercent = 300

// withBroker calls load. With --serve, it starts a broker first and stops it afterward.
func (c *runner) withBroker(env *command.Env, load func() error) (err error) {
	defer debug.SetGCPercent(debug.SetGCPercent(gcPercent))
	if c.Serve {
		c.child, err = StartBroker(env.Ctx)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, c.child.Stop()) }()
	}
	c.conditions = bench.Machine()
	return load()
}

// compare runs side a and the --vs target in alternating rounds and prints the report. If a
// is nil, only the baseline runs.
func (c *runner) compare(env *command.Env, mode string, a bench.Side, vs string, payload *bench.Payload, other func(string, *bench.Database) bench.Side) error {
	report, err := c.measure(env, mode, a, vs, payload, other)
	if report == nil {
		return err
	}
	if env.WantsJSON(c.Output) {
		return errors.Join(err, report.WriteJSON(env.Stdout))
	}
	return errors.Join(err, report.WriteText(env.Stdout))
}

// measure is like compare but returns the report, or nil if no round completed.
func (c *runner) measure(env *command.Env, mode string, a bench.Side, vs string, payload *bench.Payload, other func(string, *bench.Database) bench.Side) (report *bench.Report, err error) {
	report = &bench.Report{Mode: mode, Conditions: c.conditions}
	report.Conditions.Rounds, report.Conditions.Duration = c.Rounds, c.Duration.String()
	if c.turn > 0 && c.turn < c.Duration {
		report.Conditions.Turn = c.turn.String()
	}
	plan := bench.Plan{Rounds: c.Rounds, Discard: c.discard, Duration: c.Duration, Turn: c.turn, Verify: c.Verify}

	db, dir, err := c.openDatabase(env.Ctx, a == nil || vs == vsBaseline || vs == vsRows)
	if err != nil {
		return nil, err
	}
	var baseline *bench.Baseline
	if db != nil {
		defer func() { err = errors.Join(err, closeDatabase(env.Ctx, db)) }()
		if err := report.Conditions.AskDatabase(env.Ctx, db, dir); err != nil {
			return nil, err
		}
		plan.Settle = db.Settle
		baseline = &bench.Baseline{DB: db, Payload: payload, Connections: c.Connections, Row: c.Row, Duration: c.Duration}
	}
	var b bench.Side
	switch {
	case a == nil:
		a = baseline
	case vs == vsBaseline:
		b = baseline
	case vs != "":
		b, plan.CompareLatency, baseline = other(vs, db), true, nil
	default:
		baseline = nil
	}
	progress := bench.NewProgress(os.Stderr)
	plan.Watch = bench.Watch{Began: progress.Began, Ended: progress.Ended, Pair: func(i int, a bench.Round, b *bench.Round, ratio float64) {
		text := fmt.Sprintf("A %.1f MB/s", a.BytesPerSecond/1e6)
		if b != nil {
			text += fmt.Sprintf(", B %.1f MB/s, A/B %.3f", b.BytesPerSecond/1e6, ratio)
		}
		env.Log.Info("round done", "round", fmt.Sprintf("%d/%d", i+1, c.Rounds), "result", text)
	}}
	out, err := bench.Run(env.Ctx, plan, a, b)
	if errors.Is(err, context.Canceled) {
		err = errors.New("interrupted; the benchmark data was removed")
	}
	report.Finish(out, baseline)
	if len(out.A.Rounds) == 0 {
		return nil, err
	}
	return report, err
}

// openDatabase connects to the broker's PostgreSQL. It returns nil if the benchmark does not
// need the database and no flag locates it.
func (c *runner) openDatabase(ctx context.Context, needed bool) (*bench.Database, string, error) {
	url, location, dir := string(c.DatabaseURL), c.DataDir, ""
	if c.child != nil {
		location = database.Location(c.child.DataDir)
	}
	if c.engine != nil {
		location = database.Location(c.engine.dataDir)
	}
	if url == "" && location == "" && !needed {
		return nil, "", nil
	}
	if url == "" {
		var err error
		dir, err = database.DataDir(location)
		if err != nil {
			return nil, "", err
		}
		url, err = localpg.URLOf(dir)
		if err != nil {
			return nil, "", fmt.Errorf("%w: start `queen serve` with this --data-dir first, "+
				"set --database-url, or use --serve to start a temporary broker", err)
		}
	}
	db, err := bench.OpenDatabase(ctx, url, randomName())
	if err == nil && c.DatabaseSchema != "" {
		if err := db.UseSchema(ctx, c.DatabaseSchema.Name()); err != nil {
			return nil, "", errors.Join(err, closeDatabase(ctx, db))
		}
	}
	return db, dir, err
}

// closeDatabase drops the benchmark's schema, even after an interrupt.
func closeDatabase(ctx context.Context, db *bench.Database) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	return db.Close(ctx)
}

// randomName returns a suffix that keeps the names of concurrent runs distinct.
func randomName() string {
	var b [4]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// seed returns a different payload seed for each run.
func seed() uint64 { return uint64(time.Now().UnixNano()) }

type baselineCommand struct {
	runner
	Size    int    `env:"QUEEN_SIZE" default:"1024" placeholder:"BYTES" help:"Size of the values that make up each row (default: ${default})."`
	Payload string `env:"QUEEN_PAYLOAD" default:"random" enum:"random,json" help:"Type of record values: ${enum}."`
}

// Run measures the baseline alone.
func (c *baselineCommand) Run(env *command.Env) error {
	return c.withBroker(env, func() error {
		payload, err := bench.NewPayload(bench.PayloadKind(c.Payload), c.Size, seed())
		if err != nil {
			return err
		}
		c.conditions.Payload, c.conditions.Size = bench.PayloadKind(c.Payload), c.Size
		return c.compare(env, "baseline", nil, "", payload, nil)
	})
}
