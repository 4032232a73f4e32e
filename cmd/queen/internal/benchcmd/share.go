package benchcmd

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"queenmq/cmd/queen/bench"
	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/loginflags"
	"queenmq/cmd/queen/login"
)

// shareCommand measures consumers that compete for the records of a partition.
type shareCommand struct {
	runner
	Protocol   string        `env:"QUEEN_PROTOCOL" default:"kafka" enum:"kafka,http" help:"Consume with a share group (kafka) or an unordered group (http)."`
	Brokers    []string      `env:"QUEEN_BROKERS" address:"kafka,plaintext" default:"127.0.0.1:9092" placeholder:"HOST:PORT" help:"Brokers to benchmark (default: ${default})."`
	HTTP       string        `env:"QUEEN_HTTP" address:"http" name:"http" default:"127.0.0.1:6632" placeholder:"HOST:PORT" help:"HTTP address of the broker to benchmark (default: ${default})."`
	Size       int           `env:"QUEEN_SIZE" default:"256" placeholder:"BYTES" help:"Record value size (default: ${default})."`
	Partitions int           `env:"QUEEN_PARTITIONS" default:"1" placeholder:"N" help:"Number of partitions (default: ${default})."`
	Clients    int           `env:"QUEEN_CLIENTS" default:"8" placeholder:"N" help:"Number of consumers (default: ${default})."`
	Batch      int           `env:"QUEEN_BATCH" default:"100" placeholder:"N" help:"Records per pop or fetch. A fetch rounds up to the end of a 16 KiB record batch (default: ${default})."`
	Messages   int64         `env:"QUEEN_MESSAGES" default:"500000" placeholder:"N" help:"Size of the backlog. A Kafka round ends early if it runs out (default: ${default})."`
	Work       time.Duration `env:"QUEEN_WORK" default:"0s" placeholder:"TIME" help:"Time that a consumer spends on each record."`
	Vs         string        `env:"QUEEN_VS" placeholder:"HOST:PORT" help:"Kafka brokers, or the HTTP address of a broker, to compare with."`
	VsClients  int           `env:"QUEEN_VS_CLIENTS" placeholder:"N" help:"Compare with this number of consumers, on the same broker unless --vs is set."`

	loginflags.KafkaFlags
	VsLogin bool `env:"QUEEN_VS_LOGIN" help:"Use the TLS and login flags for the --vs target too."`
}

func (c *shareCommand) Validate() error {
	switch {
	case c.Messages < 1 || c.Messages > preloadMax:
		return fmt.Errorf("--messages is %d, must be 1 to %d", c.Messages, preloadMax)
	case c.Batch < 1 || c.Batch > 10000:
		return fmt.Errorf("--batch is %d, must be 1 to 10000", c.Batch)
	case c.Work < 0 || c.Work > c.Duration/time.Duration(c.Batch):
		return fmt.Errorf("--work is %s, must be 0s to %s so that a batch fits in a round; lower --batch or raise --duration", c.Work, c.Duration/time.Duration(c.Batch))
	case c.VsClients < 0 || c.VsClients > 1000:
		return fmt.Errorf("--vs-clients is %d, must be 1 to 1000", c.VsClients)
	case c.Vs == vsBaseline:
		return errors.New("--vs baseline only measures writes; set --vs to another broker")
	}
	return errors.Join(c.runner.Validate(), validateLoad(c.Size, c.Partitions, c.Clients), validateVs(c.Vs),
		validateAddrs("--brokers", c.Brokers...), validateAddrs("--http", c.HTTP))
}

func (c *shareCommand) overHTTP() bool { return c.Protocol == "http" }

func (c *shareCommand) RejectUnused(set command.SetFlags) error {
	return errors.Join(c.runner.RejectUnused(set), rejectBaselineFlags(set, c.Vs), set.Reject(
		command.Unused{Flag: "http", When: !c.overHTTP(), Reason: "without --protocol http; add that, or use --brokers"},
		command.Unused{Flag: "brokers", When: c.overHTTP(), Reason: "with --protocol http; use --http"},
	))
}

// Run fills a backlog on each target and measures consuming it.
func (c *shareCommand) Run(env *command.Env) error {
	return c.withBroker(env, func() error {
		credentials, err := c.Load()
		if err != nil {
			return err
		}
		payload, err := bench.NewPayload(bench.Text, c.Size, seed())
		if err != nil {
			return err
		}
		if c.child != nil {
			c.Brokers, c.HTTP = []string{c.child.KafkaAddr}, c.child.HTTPAddr
		}
		to := &c.conditions
		to.Payload, to.Size, to.Partitions, to.Batch, to.FillMessages, to.Work = bench.Text, c.Size, c.Partitions, c.Batch, c.Messages, c.Work.String()
		target, vs := c.HTTP, c.Vs
		if !c.overHTTP() {
			target, c.discard = strings.Join(c.Brokers, ","), 1
			to.Client, to.FetchMaxWait = bench.ClientVersion(), bench.ShareFetchMaxWait.String()
		}
		if c.VsClients > 0 {
			vs = cmp.Or(vs, target)
		}
		return c.compare(env, "share", c.side(target, c.Clients, credentials, payload), vs, payload, func(vs string, _ *bench.Database) bench.Side {
			if vs != target && !c.VsLogin {
				credentials = nil
			}
			return c.side(vs, cmp.Or(c.VsClients, c.Clients), credentials, payload)
		})
	})
}

// shareProducers is the number of clients that fill a topic.
const shareProducers = 4

func (c *shareCommand) side(target string, consumers int, credentials *login.Config, payload *bench.Payload) bench.Side {
	name := "queen-bench-" + randomName()
	if c.overHTTP() {
		return &bench.Pop{Unordered: true, Messages: c.Messages, Take: c.Batch, Work: c.Work, Push: &bench.Push{
			Addr: target, Queue: name, Partitions: c.Partitions, Batch: popFillBatch, Connections: consumers,
			Payload: payload, IDs: bench.UUIDs, Login: credentials, Label: fmt.Sprintf(", unordered group of %d", consumers),
		}}
	}
	return &bench.Share{Members: consumers, Backlog: c.Messages, Take: c.Batch, Work: c.Work, Kafka: &bench.Kafka{
		Brokers: strings.Split(target, ","), Topic: name, Partitions: c.Partitions, Idempotent: true, Linger: defaultLinger,
		Connections: shareProducers, Payload: payload, Login: credentials,
	}}
}
