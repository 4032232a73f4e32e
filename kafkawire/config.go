package kafkawire

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen/access"
)

// Config configures a Server. A zero field selects its default.
type Config struct {
	// Engine stores and reads the data. Required.
	Engine Engine
	// Logger receives the server's log. Default: discard.
	Logger *slog.Logger
	// Registry receives the server's metrics. It may be nil.
	Registry prometheus.Registerer

	// Access authenticates and authorizes clients and holds their quotas. If it is nil,
	// every client may do everything, and only open listeners can be served.
	Access *access.Service
	// Peer authenticates the requests that brokers forward to each other. It needs Access.
	// If it is nil, only the requests of superusers are forwarded.
	Peer *PeerIdentity
	// PeerProtocols serves other protocols between brokers on the same ports, by their ALPN name. It needs Peer.
	PeerProtocols map[string]PeerProtocol

	// AutoCreate lets a Metadata request that asks for it create missing topics.
	AutoCreate bool
	// DefaultPartitions is the partition count of topics created without one. Default: 1.
	DefaultPartitions int
	// PartitionsMax limits the partitions of a queue that Kafka clients can use. A larger
	// queue gets INVALID_TOPIC_EXCEPTION. Default: 10,000.
	PartitionsMax int

	// ProduceBytesMax limits a Produce frame. A larger frame closes the connection. Default:
	// 100 MiB.
	ProduceBytesMax int
	// FrameBytesMax limits all other frames. Most request types also have a lower, fixed
	// limit. Default: 8 MiB.
	FrameBytesMax int
	// ElementsMax limits the topics plus partitions in one Produce request. Exceeding it
	// closes the connection. Default: 100,000.
	ElementsMax int
	// FetchPartitionsMax limits the topics plus partitions in one Fetch request. Exceeding
	// it closes the connection. Default: 200,000.
	FetchPartitionsMax int
	// InFlightBytesMax limits the memory of requests being read or handled, across all
	// connections. It is split into pools for small and large frames. A frame larger than
	// its pool is admitted alone. Default: 128 MiB.
	InFlightBytesMax int64
	// InFlightWait is how long a request waits for request or response memory before its
	// connection is closed. Default: 30 s.
	InFlightWait time.Duration
	// ReplyBytesMax limits the memory of responses being built or written, across all
	// connections. Records and small responses are not counted. At the limit, requests wait
	// and slow readers are disconnected. Default: 128 MiB.
	ReplyBytesMax int64
	// PipelineMax limits the queued requests of one connection. Reading pauses at the limit.
	// Default: 64, and 1,024 for small Produce requests.
	PipelineMax int
	// FetchBytesMax limits the records in one Fetch response, even if the client allows
	// more. The first batch is always returned whole. Default: 32 MiB.
	FetchBytesMax int
	// FetchWaitMax limits how long a Fetch may wait. Default: 5 min.
	FetchWaitMax time.Duration
	// ProduceTimeout applies to a Produce without a usable timeout, and to OffsetCommit and
	// OffsetFetch. A Produce with acks=0 waits ten times as long. Default: 30 s.
	ProduceTimeout time.Duration
	// SessionsMax limits the fetch sessions. At the limit, the least recently used idle
	// session is evicted, or the client gets no session. Default: 1,000.
	SessionsMax int
	// SessionPartitionsMax limits the partitions across all fetch sessions, and separately
	// across all share sessions. Default: 250,000.
	SessionPartitionsMax int
	// ShareSessionsMax limits the share sessions. Further ones get
	// SHARE_SESSION_LIMIT_REACHED. Default: 10,000.
	//
	// In the limits on share sessions and on groups, the usage of other users counts half. So
	// no user can exhaust them for the others, and all together can reach twice a limit.
	ShareSessionsMax int

	// Groups configures consumer groups.
	Groups GroupConfig
	// PeerDial connects to another broker, to forward group requests and to notice when it
	// dies. Default: TCP.
	PeerDial func(ctx context.Context, addr string) (net.Conn, error)

	// ConnectionsMax limits open connections. Further ones are closed immediately. Default:
	// 10,000.
	ConnectionsMax int
	// ConnectionsPerIPMax limits open connections from one address. Default: 5,000.
	ConnectionsPerIPMax int
	// FrameTimeout is how long a frame may take to arrive after its first byte, plus one
	// second per FrameRateMin bytes. Default: 10 s.
	FrameTimeout time.Duration
	// FrameRateMin is the slowest accepted transfer rate for requests and responses, in
	// bytes per second. Default: 256 KiB.
	FrameRateMin int
	// IdleTimeout closes a connection that sends no requests. Default: 10 min.
	IdleTimeout time.Duration
	// WriteTimeout is how long writing a response may take, plus one second per FrameRateMin
	// bytes. Default: 30 s.
	WriteTimeout time.Duration
}

func (c Config) withDefaults() Config {
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	def := func(p *int, v int) {
		if *p == 0 {
			*p = v
		}
	}
	wait := func(p *time.Duration, v time.Duration) {
		if *p == 0 {
			*p = v
		}
	}
	c.Groups = c.Groups.withDefaults()
	if c.PeerDial == nil {
		c.PeerDial = func(ctx context.Context, addr string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
		}
	}
	def(&c.DefaultPartitions, 1)
	def(&c.PartitionsMax, 10_000)
	def(&c.ProduceBytesMax, 100<<20)
	def(&c.FrameBytesMax, 8<<20)
	def(&c.ElementsMax, 100_000)
	def(&c.FetchPartitionsMax, 200_000)
	def(&c.PipelineMax, pipelineMaxDefault)
	def(&c.FetchBytesMax, 32<<20)
	def(&c.SessionsMax, 1_000)
	def(&c.SessionPartitionsMax, 250_000)
	def(&c.ShareSessionsMax, 10_000)
	def(&c.ConnectionsMax, 10_000)
	def(&c.ConnectionsPerIPMax, 5_000)
	def(&c.FrameRateMin, 256<<10)
	if c.InFlightBytesMax == 0 {
		c.InFlightBytesMax = 128 << 20
	}
	if c.ReplyBytesMax == 0 {
		c.ReplyBytesMax = 128 << 20
	}
	wait(&c.InFlightWait, 30*time.Second)
	wait(&c.FetchWaitMax, 5*time.Minute)
	wait(&c.ProduceTimeout, 30*time.Second)
	wait(&c.FrameTimeout, 10*time.Second)
	wait(&c.IdleTimeout, 10*time.Minute)
	wait(&c.WriteTimeout, 30*time.Second)
	return c
}

func (c Config) validate() error {
	if c.Engine == nil {
		return errors.New("kafkawire: Config.Engine is required")
	}
	if c.Peer != nil && c.Access == nil {
		return errors.New("kafkawire: Config.Peer needs Config.Access")
	}
	atLeast := func(field string, v, low int64) error {
		if v < low {
			return fmt.Errorf("kafkawire: Config.%s is %d, must be at least %d", field, v, low)
		}
		return nil
	}
	return errors.Join(
		c.Groups.validate(),
		atLeast("DefaultPartitions", int64(c.DefaultPartitions), 1),
		atLeast("PartitionsMax", int64(c.PartitionsMax), 1),
		atLeast("ProduceBytesMax", int64(c.ProduceBytesMax), 1<<10),
		atLeast("FrameBytesMax", int64(c.FrameBytesMax), 1<<10),
		atLeast("ElementsMax", int64(c.ElementsMax), 1),
		atLeast("FetchPartitionsMax", int64(c.FetchPartitionsMax), 1),
		atLeast("InFlightBytesMax", c.InFlightBytesMax, 1<<10),
		atLeast("ReplyBytesMax", c.ReplyBytesMax, 1<<10),
		atLeast("PipelineMax", int64(c.PipelineMax), 1),
		atLeast("FetchBytesMax", int64(c.FetchBytesMax), 1),
		atLeast("ShareSessionsMax", int64(c.ShareSessionsMax), 1),
		atLeast("ConnectionsMax", int64(c.ConnectionsMax), 1),
		atLeast("ConnectionsPerIPMax", int64(c.ConnectionsPerIPMax), 1),
		atLeast("FrameRateMin", int64(c.FrameRateMin), 1),
	)
}
