package benchcmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"queenmq/cmd/queen/bench"
	"queenmq/cmd/queen/internal/command"
)

// matrixCommand runs the Kafka benchmarks for every combination of the listed settings.
type matrixCommand struct {
	runner
	Brokers         []string `env:"QUEEN_BROKERS" address:"kafka,plaintext" default:"127.0.0.1:9092" placeholder:"HOST:PORT" help:"Brokers to benchmark (default: ${default})."`
	Vs              []string `env:"QUEEN_VS" address:"kafka,plaintext" required:"" placeholder:"HOST:PORT" help:"Apache Kafka brokers to compare with."`
	Loads           []string `env:"QUEEN_LOADS" default:"produce,consume,e2e" enum:"produce,consume,e2e" placeholder:"NAME" help:"Benchmarks to run: ${enum}."`
	Sizes           []int    `env:"QUEEN_SIZES" default:"1024,100" placeholder:"BYTES" help:"Record value sizes (default: ${default})."`
	PartitionCounts []int    `env:"QUEEN_PARTITION_COUNTS" default:"1,100" placeholder:"N" help:"Partition counts (default: ${default})."`
	Compressions    []string `env:"QUEEN_COMPRESSIONS" default:"none,lz4" enum:"none,lz4,zstd" placeholder:"NAME" help:"Producer compression codecs: ${enum}. e2e never compresses."`
	Flushes         []string `env:"QUEEN_FLUSHES" default:"default,append" enum:"default,append" placeholder:"WHEN" help:"Flush policies for Apache Kafka: default (its own settings) or append (flush.messages=1, which syncs every write as Queen does). consume uses only the first."`
	Payload         string   `env:"QUEEN_PAYLOAD" default:"random" enum:"random,json" help:"Type of record values: ${enum}."`
	Clients         int      `env:"QUEEN_CLIENTS" default:"4" placeholder:"N" help:"Number of clients for produce and consume; e2e uses one (default: ${default})."`
	Fill            int64    `env:"QUEEN_FILL" default:"128" placeholder:"MB" help:"Amount of data to produce before consume, in MB (default: ${default})."`
	Rate            int      `env:"QUEEN_RATE" default:"5000" placeholder:"N" help:"Records per second for e2e (default: ${default})."`
}

// Validate applies the limits of the individual benchmarks.
func (c *matrixCommand) Validate() error {
	errs := []error{c.runner.Validate(), validateAddrs("--brokers", c.Brokers...), validateAddrs("--vs", c.Vs...)}
	for _, size := range c.Sizes {
		errs = append(errs, validateLoad(size, 1, c.Clients))
	}
	for _, partitions := range c.PartitionCounts {
		errs = append(errs, validateLoad(bench.ValueBytesMin, partitions, 1))
	}
	errs = append(errs, validateFill(c.Fill))
	if c.Rate < 1 || c.Rate > rateMax {
		errs = append(errs, fmt.Errorf("--rate is %d, must be 1 to %d records per second", c.Rate, rateMax))
	}
	return errors.Join(errs...)
}

// flushes maps each --flushes value to its report label and Apache Kafka topic config.
var flushes = map[string]struct {
	text   string
	config map[string]string
}{
	"default": {"by its defaults", nil},
	"append":  {"each append", map[string]string{"flush.messages": "1"}},
}

// cells returns the distinct combinations of settings.
func (c *matrixCommand) cells() []bench.Cell {
	var all []bench.Cell
	for _, load := range c.Loads {
		for _, flush := range c.Flushes {
			if load == "consume" && flush != c.Flushes[0] {
				continue // the flush policy does not affect reads
			}
			for _, size := range c.Sizes {
				for _, partitions := range c.PartitionCounts {
					for _, compression := range c.Compressions {
						if load == "e2e" {
							compression = "none" // one record at a time
						}
						cell := bench.Cell{Load: load, Size: size, Partitions: partitions, Compression: compression, Flush: flush}
						if !slices.Contains(all, cell) {
							all = append(all, cell)
						}
					}
				}
			}
		}
	}
	return all
}

// Run measures each combination. After a failure it still prints the completed results.
func (c *matrixCommand) Run(env *command.Env) error {
	return c.withBroker(env, func() error {
		if c.child != nil {
			c.Brokers = []string{c.child.KafkaAddr}
		}
		table := &bench.Table{Mode: "kafka"}
		// Discard one round of each benchmark, so that the JVM warms up and clients discover the
		// leaders of the new topic.
		c.discard = 1
		var failed error
		cells := c.cells()
		for i, cell := range cells {
			env.Log.Info("starting benchmark", "number", fmt.Sprintf("%d/%d", i+1, len(cells)), "load", cell.Load, "flush", cell.Flush,
				"size", cell.Size, "partitions", cell.Partitions, "compression", cell.Compression)
			cell.Report, failed = c.measureCell(env, cell)
			if failed != nil {
				failed = fmt.Errorf("%s of %d B, %d partitions, %s: %w", cell.Load, cell.Size, cell.Partitions, cell.Compression, failed)
				break
			}
			cell.Flush = flushes[cell.Flush].text
			table.Cells = append(table.Cells, cell)
		}
		if env.WantsJSON(c.Output) {
			return errors.Join(failed, table.WriteJSON(env.Stdout))
		}
		return errors.Join(failed, table.WriteMarkdown(env.Stdout))
	})
}

// measureCell runs one combination on both targets.
func (c *matrixCommand) measureCell(env *command.Env, cell bench.Cell) (*bench.Report, error) {
	payload, err := bench.NewPayload(bench.PayloadKind(c.Payload), cell.Size, seed())
	if err != nil {
		return nil, err
	}
	k := kafkaFlags{
		Size: cell.Size, Payload: c.Payload, Partitions: cell.Partitions, Compression: cell.Compression, Idempotent: true,
		VsTopicConfig: flushes[cell.Flush].config,
	}
	clients, linger := c.Clients, defaultLinger
	if cell.Load == "e2e" {
		clients, linger = 1, 0
	}
	side := func(brokers []string, vs bool) bench.Side {
		s := k.side(brokers, vs, clients, linger, payload)
		switch cell.Load {
		case "consume":
			return &bench.Consume{Kafka: s, FillBytes: c.Fill * 1e6}
		case "e2e":
			return &bench.E2E{Kafka: s, Rate: c.Rate}
		default:
			return s
		}
	}
	k.describe(&c.conditions, clients, linger)
	c.conditions.Rate, c.conditions.FetchMaxWait, c.conditions.FillBytes = 0, "", 0
	switch cell.Load {
	case "consume":
		c.conditions.FillBytes = c.Fill * 1e6
	case "e2e":
		c.conditions.Rate, c.conditions.FetchMaxWait = c.Rate, bench.FetchMaxWait.String()
	}
	return c.measure(env, cell.Load, side(c.Brokers, false), strings.Join(c.Vs, ","), payload, func(string, *bench.Database) bench.Side {
		return side(c.Vs, true)
	})
}
