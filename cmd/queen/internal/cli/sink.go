package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/database"
	"queenmq/cmd/queen/internal/loginflags"
	"queenmq/cmd/queen/internal/sink"
	"queenmq/queen/client"
	"queenmq/queen/schemaregistry"
	"queenmq/store/pgurl"
)

type sinkCommand struct {
	clientFlags

	Topic string `arg:"" help:"Topic or queue to copy."`

	Table               string   `placeholder:"NAME" help:"Table that gets a row for each record, such as public.orders. Each field goes to the column of its name."`
	Function            string   `placeholder:"NAME" help:"SQL function to call instead, with each batch as a jsonb array."`
	Upsert              bool     `help:"Update the row with the same primary key if there is one, and delete it for a tombstone."`
	ReplaceRows         bool     `help:"With --upsert, return the columns that a record omits to their defaults. For producers that omit nulls."`
	AnyOrder            bool     `help:"Update rows even if their records have no order, as in several partitions without a key."`
	IntegerKeys         bool     `help:"Read a key for an integer column as Kafka's binary integer, even if it could be text or have a schema."`
	Epoch               []string `placeholder:"[COLUMN=]UNIT" help:"Unit of bare numbers in columns for times: s, ms, us, ns or days. With a column's name, only in that column. Repeatable."`
	IgnoreUnknownFields bool     `help:"Drop a field that has no column, instead of waiting for that column."`

	DatabaseURL    string          `name:"database-url" placeholder:"URL" help:"Connection URL of Queen's database, with the application's role. Give its password in PGPASSWORD or ~/.pgpass."`
	DatabaseSchema database.Schema `name:"database-schema" placeholder:"NAME" help:"Schema that holds Queen's tables (default: queen)."`

	Group       string        `short:"g" placeholder:"NAME" help:"Consumer group. Sinks in one group share the partitions (default: sink.SCHEMA.NAME of the table or function)."`
	Lease       time.Duration `default:"30s" placeholder:"TIME" help:"How long the records of a dead or frozen sink wait for another (default: ${default})."`
	IdleTimeout time.Duration `placeholder:"TIME" help:"Exit when there has been no record for this long, and the group has no lag (default: never). Fails if the topic does not exist, or if all records became dead letters."`
	FallbackURL []string      `name:"fallback-url" address:"url" sep:"none" placeholder:"URL" help:"Another broker of the cluster, to use when a request fails. Repeatable."`

	SchemaRegistry string `placeholder:"URL" help:"Decode with this schema registry instead of the broker's."`
	loginflags.RegistryFlags
}

// sinkMemory is a soft limit. Without it, the garbage of large batches doubles the sink's memory.
const sinkMemory = 100 << 20

// Validate checks that the flags name one destination.
func (c *sinkCommand) Validate() error {
	switch {
	case (c.Table == "") == (c.Function == ""):
		return errors.New("name either a table or a function, as in: queen sink orders --table public.orders --database-url URL")
	case c.Function != "" && (c.Upsert || c.ReplaceRows || c.AnyOrder || c.IntegerKeys || c.IgnoreUnknownFields || c.Epoch != nil):
		return errors.New("--upsert, --replace-rows, --any-order, --integer-keys, --epoch and --ignore-unknown-fields apply only to --table; a function decides what to write")
	case c.ReplaceRows && !c.Upsert:
		return errors.New("--replace-rows changes how rows are updated, so it needs --upsert")
	case c.DatabaseURL == "":
		return errors.New("--database-url is missing or empty; give the URL of Queen's database with the application's role. For embedded PostgreSQL, queen database-url prints it")
	case c.IdleTimeout < 0:
		return errors.New("--idle-timeout must not be negative")
	}
	_, err := c.epochUnits()
	return cmp.Or(err, validateLease(c.Lease), validateFallbacks(c.FallbackURL), c.Registry(c.SchemaRegistry).Validate(), c.clientFlags.Validate())
}

// epochUnits returns --epoch as sink.Config has it.
func (c *sinkCommand) epochUnits() (map[string]time.Duration, error) {
	units := map[string]time.Duration{}
	for _, text := range c.Epoch {
		at := strings.LastIndexByte(text, '=')
		column, unit := text[:max(at, 0)], sink.EpochUnits[text[at+1:]]
		switch {
		case unit == 0 || at == 0:
			return nil, fmt.Errorf("--epoch %q: give the unit as s, ms, us, ns or days, or for one column as in placed_at=ms", text)
		case units[column] != 0 && units[column] != unit:
			return nil, fmt.Errorf("--epoch %q contradicts an earlier --epoch; give the unit of one column as in placed_at=ms", text)
		}
		units[column] = unit
	}
	return units, nil
}

// Run copies until a signal arrives, the topic is idle, or an error occurs that waiting cannot fix.
func (c *sinkCommand) Run(env *command.Env) error {
	env.BecomeService()
	if os.Getenv("GOMEMLIMIT") == "" {
		defer debug.SetMemoryLimit(debug.SetMemoryLimit(sinkMemory))
	}
	db, err := pgurl.Parse(c.DatabaseURL)
	if err != nil {
		return command.Exit(command.ExitUsage, fmt.Errorf("--database-url: %w", err))
	}
	epoch, err := c.epochUnits()
	if err != nil {
		return err
	}
	login, err := c.clientConfig(env)
	if err != nil {
		return err
	}
	brokers, err := client.NewBrokers(login, c.FallbackURL)
	if err != nil {
		return err
	}
	defer brokers.Close()
	var registry *schemaregistry.Registry
	if c.SchemaRegistry == "" {
		registry, err = schemaregistry.OpenBuiltIn(brokers.Current)
	} else {
		registry, err = schemaregistry.Open(c.Registry(c.SchemaRegistry))
	}
	if err != nil {
		return err
	}
	defer registry.Close()
	return c.explainStop(sink.Run(env.Ctx, sink.Config{
		Brokers: brokers, Registry: registry, Database: db.ConnConfig, Schema: c.DatabaseSchema.Name(), SearchPath: db.SearchPath(),
		Topic: c.Topic, Group: c.Group,
		Table: c.Table, Function: strings.TrimSuffix(c.Function, "(jsonb)"),
		Upsert: c.Upsert, ReplaceRows: c.ReplaceRows, AnyOrder: c.AnyOrder, IntegerKeys: c.IntegerKeys, IgnoreUnknownFields: c.IgnoreUnknownFields, Epoch: epoch,
		Lease: c.Lease, IdleTimeout: c.IdleTimeout, Log: env.Log,
	}))
}
