package benchcmd

import (
	"errors"
	"fmt"

	"queenmq/cmd/queen/bench"
	"queenmq/cmd/queen/internal/loginflags"
	"queenmq/cmd/queen/login"
)

// httpFlags holds the flags shared by the HTTP benchmarks.
type httpFlags struct {
	HTTP       string `env:"QUEEN_HTTP" address:"http" name:"http" default:"127.0.0.1:6632" placeholder:"HOST:PORT" help:"HTTP address of the broker to benchmark (default: ${default})."`
	Size       int    `env:"QUEEN_SIZE" default:"256" placeholder:"BYTES" help:"Message payload size (default: ${default})."`
	Partitions int    `env:"QUEEN_PARTITIONS" default:"12" placeholder:"N" help:"Number of partitions (default: ${default})."`
	Clients    int    `env:"QUEEN_CLIENTS" default:"8" placeholder:"N" help:"Number of clients, each with one request in flight (default: ${default})."`
	Batch      int    `env:"QUEEN_BATCH" default:"100" placeholder:"N" help:"Messages per push (to a single partition), or maximum messages per pop (default: ${default})."`

	loginflags.Flags
	VsLogin bool          `env:"QUEEN_VS_LOGIN" help:"Use the TLS and login flags for the --vs target too."`
	login   *login.Config // set by prepare
}

func (c *httpFlags) Validate() error {
	var batch error
	if c.Batch < 1 || c.Batch > 10000 {
		batch = fmt.Errorf("--batch is %d, must be 1 to 10000", c.Batch)
	}
	return errors.Join(batch, validateLoad(c.Size, c.Partitions, c.Clients), validateAddrs("--http", c.HTTP))
}

// prepare generates the payload, records the settings for the report, and targets the
// --serve broker, if there is one.
func (c *httpFlags) prepare(run *runner, kind bench.PayloadKind) (_ *bench.Payload, err error) {
	c.login, err = c.Load()
	if err != nil {
		return nil, err
	}
	if run.child != nil {
		c.HTTP = run.child.HTTPAddr
	}
	to := &run.conditions
	to.Payload, to.Size, to.Partitions, to.Clients, to.Batch = kind, c.Size, c.Partitions, c.Clients, c.Batch
	return bench.NewPayload(kind, c.Size, seed())
}

// side returns a workload that pushes to a new queue at addr.
func (c *httpFlags) side(addr string, payload *bench.Payload) *bench.Push {
	p := &bench.Push{
		Addr: addr, Queue: "queen-bench-" + randomName(), Partitions: c.Partitions, Batch: c.Batch,
		Connections: c.Clients, Payload: payload, IDs: bench.UUIDs,
	}
	if addr == c.HTTP || c.VsLogin {
		p.Login = c.login
	}
	return p
}

// textKind replaces random bytes with random text, which JSON can carry.
func textKind(kind string) bench.PayloadKind {
	if k := bench.PayloadKind(kind); k != bench.Random {
		return k
	}
	return bench.Text
}
