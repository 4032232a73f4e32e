package httpapi

import (
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/internal/registry"
)

// Config configures a [Server]. A zero field selects its default.
type Config struct {
	Logger   *slog.Logger         // default: slog.Default()
	Registry *prometheus.Registry // receives the server's metrics and is served at /metrics; default: a new registry
	Version  string               // reported by /status and /health

	// Access authenticates and authorizes requests. If it is nil, everything is allowed.
	Access *access.Service
	// Quotas applies the byte rates of Access to the routes that produce and consume (429).
	Quotas bool

	// Console, if set, serves the paths below /console. The server checks AllowedHosts for
	// it. Login, permissions and CSRF protection are the handler's job.
	Console http.Handler

	// AllowedHosts lists the host names under which browsers may reach the server,
	// in addition to localhost and IP addresses. "*" allows every name. Case and
	// ports are ignored. Clients other than browsers may use any name.
	AllowedHosts []string

	// TrustedProxies lists IP addresses and CIDR networks. For a request
	// from one of them, X-Forwarded-For gives the client's address.
	TrustedProxies []string

	// PathPrefix is the path below which a proxy publishes the server, such as /queen. Requests
	// are served with and without it. Give the console the same value.
	PathPrefix string

	// Topics and Groups are the Kafka listener's. They create and configure topics, and list the members of groups.
	Topics admin.Topics
	Groups admin.Groups
	// Schemas is the built-in schema registry, or nil if it is off.
	Schemas *registry.Service

	PushBytesMax     int64         // body limit of push, batch ack, transaction, KV batch and timer requests (413); default 64 MiB
	BodyBytesMax     int64         // body limit of other requests (413); default 1 MiB
	InFlightBytesMax int64         // memory budget shared by all request bodies; default 128 MiB
	InFlightWait     time.Duration // how long a request waits for that budget (503); default 2 s
	PushItemsMax     int           // maximum items in a push or batch ack (413); default 100,000
	JSONDepthMax     int           // maximum nesting depth of a body (400); default 1,000

	PopBatchDefault   int           // batch size of a pop that sets none; default 200
	PopBatchMax       int           // maximum batch size of a pop (400); default 10,000
	PopBytesMax       int           // soft limit on the payload bytes of a pop; default 8 MiB
	WaitDefault       time.Duration // timeout of a long-polling pop that sets none; default 30 s
	WaitMax           time.Duration // maximum long-poll timeout (400); default 10 min
	LeaseMax          time.Duration // maximum lease duration (400); default 12 h
	FetchEntriesMax   int           // maximum entries in a fetch (400); default 1,024
	FetchEntryDefault int           // byte limit of a fetch entry that sets none; default 1 MiB
	FetchBytesMax     int           // soft limit on the bytes of a fetch, which caps larger requests; default 8 MiB

	ConnectionsMax    int           // maximum open connections; further ones wait in the listen backlog; default 10,000
	HeaderBytesMax    int           // size limit of the request line and headers (431); default 64 KiB
	ReadHeaderTimeout time.Duration // time allowed to read the headers; default 10 s
	BodyTimeout       time.Duration // time allowed to read the body (408); default 60 s
	AnswerTimeout     time.Duration // time allowed to write the response; default 60 s
	IdleTimeout       time.Duration // how long an idle connection stays open; default 2 min
	RequestTimeout    time.Duration // timeout of an engine call, added to any long-poll time; default 30 s
	ReadyTimeout      time.Duration // timeout of the database check of /readyz and /health; default 2 s
}

func orDefault[T int | int64 | time.Duration](field *T, value T) {
	if *field <= 0 {
		*field = value
	}
}

func (c Config) withDefaults() Config {
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	if c.Registry == nil {
		c.Registry = prometheus.NewRegistry()
	}
	orDefault(&c.PushBytesMax, 64<<20)
	orDefault(&c.BodyBytesMax, 1<<20)
	orDefault(&c.InFlightBytesMax, 128<<20)
	orDefault(&c.InFlightWait, 2*time.Second)
	orDefault(&c.PushItemsMax, 100_000)
	orDefault(&c.JSONDepthMax, 1000)
	orDefault(&c.PopBatchDefault, 200)
	orDefault(&c.PopBatchMax, 10_000)
	orDefault(&c.PopBytesMax, 8<<20)
	orDefault(&c.WaitDefault, 30*time.Second)
	orDefault(&c.WaitMax, 10*time.Minute)
	orDefault(&c.LeaseMax, 12*time.Hour)
	orDefault(&c.FetchEntriesMax, 1024)
	orDefault(&c.FetchEntryDefault, 1<<20)
	orDefault(&c.FetchBytesMax, 8<<20)
	orDefault(&c.ConnectionsMax, 10_000)
	orDefault(&c.HeaderBytesMax, 64<<10)
	orDefault(&c.ReadHeaderTimeout, 10*time.Second)
	orDefault(&c.BodyTimeout, time.Minute)
	orDefault(&c.AnswerTimeout, time.Minute)
	orDefault(&c.IdleTimeout, 2*time.Minute)
	orDefault(&c.RequestTimeout, 30*time.Second)
	orDefault(&c.ReadyTimeout, 2*time.Second)
	return c
}
