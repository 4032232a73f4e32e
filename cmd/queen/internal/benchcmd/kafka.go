package benchcmd

import (
	"time"

	"queenmq/cmd/queen/bench"
	"queenmq/cmd/queen/internal/loginflags"
	"queenmq/compat/login"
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
