package benchcmd

import (
	"errors"
	"strings"
	"time"

	"queenmq/cmd/queen/bench"
	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/loginflags"
	"queenmq/cmd/queen/login"
)

// kafkaFlags holds the flags shared by the Kafka benchmarks.
type kafkaFlags struct {
	Brokers     []string `env:"QUEEN_BROKERS" address:"kafka,plaintext" default:"127.0.0.1:9092" placeholder:"HOST:PORT" help:"Brokers to benchmark (default: ${default})."`
	Size        int      `env:"QUEEN_SIZE" default:"1024" placeholder:"BYTES" help:"Record value size (default: ${default})."`
	Payload     string   `env:"QUEEN_PAYLOAD" default:"random" enum:"random,json" help:"Type of record values: ${enum}."`
	Partitions  int      `env:"QUEEN_PARTITIONS" default:"12" placeholder:"N" help:"Number of partitions (default: ${default})."`
	Compression string   `env:"QUEEN_COMPRESSION" default:"none" enum:"none,lz4,zstd" help:"Producer compression codec: ${enum}."`
	Idempotent  bool     `env:"QUEEN_IDEMPOTENT" default:"true" negatable:"" help:"Use an idempotent producer."`

	TopicConfig   map[string]string `env:"QUEEN_TOPIC_CONFIG" placeholder:"NAME=VALUE" help:"Topic configs, separated by semicolons."`
	VsTopicConfig map[string]string `env:"QUEEN_VS_TOPIC_CONFIG" placeholder:"NAME=VALUE" help:"Topic configs for the --vs brokers, such as flush.messages=1."`

	loginflags.KafkaFlags
	VsLogin bool          `env:"QUEEN_VS_LOGIN" help:"Use the TLS and login flags for the --vs target too."`
	login   *login.Config // set by prepare
}

func (c *kafkaFlags) Validate() error {
	return validateAddrs("--brokers", c.Brokers...)
}

// side returns a producer workload for brokers. If vs is set, it uses --vs-topic-config.
func (c *kafkaFlags) side(brokers []string, vs bool, clients int, linger time.Duration, payload *bench.Payload) *bench.Kafka {
	config := c.TopicConfig
	if vs {
		config = c.VsTopicConfig
	}
	k := &bench.Kafka{
		Brokers: brokers, Topic: "queen-bench-" + randomName(), Partitions: c.Partitions, Compression: c.Compression,
		Idempotent: c.Idempotent, Connections: clients, Linger: linger, Payload: payload, TopicConfig: config,
	}
	if !vs || c.VsLogin {
		k.Login = c.login
	}
	return k
}

// prepare generates the payload and targets the --serve broker, if there is one.
func (c *kafkaFlags) prepare(child *ChildBroker) (_ *bench.Payload, err error) {
	c.login, err = c.Load()
	if err != nil {
		return nil, err
	}
	if child != nil {
		c.Brokers = []string{child.KafkaAddr}
	}
	return bench.NewPayload(bench.PayloadKind(c.Payload), c.Size, seed())
}

func (c *kafkaFlags) describe(to *bench.Conditions, clients int, linger time.Duration) {
	to.Payload, to.Size, to.Partitions, to.Clients = bench.PayloadKind(c.Payload), c.Size, c.Partitions, clients
	to.Acks, to.Compression, to.Idempotent, to.Linger = "all", c.Compression, &c.Idempotent, linger.String()
	to.BufferedBytes, to.Client = bench.BufferedBytes, bench.ClientVersion()
	to.TopicConfig, to.VsTopicConfig = c.TopicConfig, c.VsTopicConfig
}

type produceCommand struct {
	runner
	kafkaFlags
	Clients int           `env:"QUEEN_CLIENTS" default:"4" placeholder:"N" help:"Number of clients, each with its own connections (default: ${default})."`
	Linger  time.Duration `env:"QUEEN_LINGER" default:"10ms" placeholder:"TIME" help:"Producer linger time (default: ${default})."`
	Vs      string        `env:"QUEEN_VS" address:"kafka,plaintext" placeholder:"OTHER" help:"Target to compare with: a comma-separated list of brokers, or baseline for raw PostgreSQL inserts."`
}

func (c *produceCommand) Validate() error {
	return errors.Join(c.runner.Validate(), c.kafkaFlags.Validate(),
		validateLoad(c.Size, c.Partitions, c.Clients), validateLinger(c.Linger), validateVs(c.Vs))
}

// Run measures produce throughput.
func (c *produceCommand) Run(env *command.Env) error {
	return c.withBroker(env, func() error {
		payload, err := c.prepare(c.child)
		if err != nil {
			return err
		}
		c.describe(&c.conditions, c.Clients, c.Linger)
		return c.compare(env, "produce", c.side(c.Brokers, false, c.Clients, c.Linger, payload), c.Vs, payload, func(vs string, _ *bench.Database) bench.Side {
			return c.side(strings.Split(vs, ","), true, c.Clients, c.Linger, payload)
		})
	})
}

type consumeCommand struct {
	runner
	kafkaFlags
	Clients int    `env:"QUEEN_CLIENTS" default:"4" placeholder:"N" help:"Number of clients, each with its own connections (default: ${default})."`
	Fill    int64  `env:"QUEEN_FILL" default:"512" placeholder:"MB" help:"Amount of data to produce before reading, in MB (default: ${default})."`
	Vs      string `env:"QUEEN_VS" address:"kafka,plaintext" placeholder:"HOST:PORT" help:"Comma-separated list of brokers to compare with."`
}

// Validate checks the flags. The baseline cannot be a target, because it only writes.
func (c *consumeCommand) Validate() error {
	if c.Vs == vsBaseline {
		return errors.New("--vs baseline only measures writes; set --vs to a list of brokers")
	}
	return errors.Join(c.runner.Validate(), c.kafkaFlags.Validate(),
		validateLoad(c.Size, c.Partitions, c.Clients), validateFill(c.Fill), validateVs(c.Vs))
}

// defaultLinger is franz-go's default, used by benchmarks that have no --linger flag.
const defaultLinger = 10 * time.Millisecond

// Run fills a topic on each target and measures reading it.
func (c *consumeCommand) Run(env *command.Env) error {
	return c.withBroker(env, func() error {
		payload, err := c.prepare(c.child)
		if err != nil {
			return err
		}
		side := func(brokers []string, vs bool) bench.Side {
			return &bench.Consume{Kafka: c.side(brokers, vs, c.Clients, defaultLinger, payload), FillBytes: c.Fill * 1e6}
		}
		c.describe(&c.conditions, c.Clients, defaultLinger)
		c.conditions.FillBytes = c.Fill * 1e6
		return c.compare(env, "consume", side(c.Brokers, false), c.Vs, payload, func(vs string, _ *bench.Database) bench.Side {
			return side(strings.Split(vs, ","), true)
		})
	})
}
