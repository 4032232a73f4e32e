package benchcmd

import (
	"errors"
	"fmt"
	"runtime/debug"

	"queenmq/cmd/queen/bench"
	"queenmq/cmd/queen/internal/command"
)

type pushCommand struct {
	runner
	httpFlags
	Payload     string `env:"QUEEN_PAYLOAD" default:"random" enum:"random,json" help:"Payload type: ${enum}. Random payloads are text."`
	IDKind      string `env:"QUEEN_ID_KIND" name:"id-kind" default:"uuid" enum:"uuid,sequential" help:"Message ID format: ${enum}. Sequential IDs are counted per client."`
	DedupWindow int    `env:"QUEEN_DEDUP_WINDOW" name:"dedup-window" default:"3600" placeholder:"SECONDS" help:"Deduplication window of the queue, 0 for none (default: ${default})."`
	Vs          string `env:"QUEEN_VS" address:"http" placeholder:"OTHER" help:"Target to compare with: another broker's HTTP address, baseline (raw PostgreSQL inserts of the same bytes), or rows (one row per message, with a unique index on the ID)."`
	Engine      bool   `env:"QUEEN_ENGINE" help:"Bypass HTTP and push to an in-process engine on a temporary database."`
}

func (c *pushCommand) Validate() error {
	switch {
	case c.Engine && (c.Serve || c.DatabaseURL != "" || c.DatabaseSchema != "" || c.DataDir != ""):
		return errors.New("--engine creates its own database; remove --serve, --database-url, --database-schema and --data-dir")
	case c.Vs == vsRows && c.DedupWindow == 0:
		return errors.New("--vs rows always deduplicates; set --dedup-window above 0")
	case c.DedupWindow < 0:
		return fmt.Errorf("--dedup-window is %d, must not be negative", c.DedupWindow)
	}
	return errors.Join(c.runner.Validate(), c.httpFlags.Validate(), c.validateVs())
}

func (c *pushCommand) validateVs() error {
	switch {
	case c.Vs == vsRows:
		return nil
	case c.Engine && c.Vs != "" && c.Vs != vsBaseline:
		return errors.New("--engine supports only --vs baseline and --vs rows")
	}
	return validateVs(c.Vs)
}

// Run measures push throughput.
func (c *pushCommand) Run(env *command.Env) (err error) {
	if c.Engine {
		c.engine, err = startEngine(env.Ctx, env.Version, env.Log)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, c.engine.stop(env.Ctx)) }()
	}
	return c.withBroker(env, func() error {
		payload, err := c.prepare(&c.runner, textKind(c.Payload))
		if err != nil {
			return err
		}
		c.conditions.IDs, c.conditions.WindowSeconds = bench.IDKind(c.IDKind), &c.DedupWindow
		var a bench.Side = c.pushSide(c.HTTP, payload)
		if c.Engine {
			debug.SetGCPercent(command.BrokerGCPercent) // run the engine with a broker's GC setting
			a = &bench.Engine{
				Engine: c.engine.engine, Queue: "queen-bench-" + randomName(), Partitions: c.Partitions, Batch: c.Batch,
				Window: c.DedupWindow, Connections: c.Clients, Payload: payload, IDs: bench.IDKind(c.IDKind),
			}
		}
		return c.compare(env, "push", a, c.Vs, payload, func(vs string, db *bench.Database) bench.Side {
			if vs == vsRows {
				return &bench.Rows{DB: db, Partitions: c.Partitions, Batch: c.Batch, Connections: c.Clients, Payload: payload, IDs: bench.IDKind(c.IDKind)}
			}
			return c.pushSide(vs, payload)
		})
	})
}

func (c *pushCommand) pushSide(addr string, payload *bench.Payload) *bench.Push {
	s := c.side(addr, payload)
	s.Window, s.IDs = c.DedupWindow, bench.IDKind(c.IDKind)
	return s
}
