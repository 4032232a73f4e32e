package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen"
	"queenmq/queen/broker/internal/declared"
	"queenmq/queen/internal/proxy"
	"queenmq/queen/schemaregistry"
	"queenmq/store"
	"queenmq/store/objects"
)

// Config configures a broker. Only DatabaseURL is required; a zero field selects its default.
//
// Fields are named after the flags of queen serve and have the same syntax. Errors name the
// flag: --kafka-addr is KafkaAddr.
type Config struct {
	DatabaseURL            string // connection URL of PostgreSQL 14 or newer
	DatabaseSchema         string // holds the tables; each schema is a separate installation; default "queen"
	DatabaseMaxConnections int    // at least 4; default 15
	UnsafeDatabase         bool   // accept a server with fsync or full_page_writes off
	AllowPublications      bool   // migrate although a publication with a logical slot would cover new tables or columns
	DumpsExcludeQueen      bool   // install although the application's role could then no longer dump the whole database
	// StartDatabase replaces DatabaseURL with a server that starts and stops with the broker.
	// It is called once the ports are bound, and may register metrics. If DataDir is set, the
	// function must create and lock it, as localpg.Start does.
	StartDatabase func(context.Context, prometheus.Registerer) (Database, error)

	// DataDir holds the broker ID and the read cache. Only one broker can use it at a time.
	// Default: none, so there is no read cache.
	DataDir string
	// ObjectStore holds the records of tiered and direct topics; see objects.Open and s3.Open.
	// Once a cluster has one, every broker needs it.
	ObjectStore objects.Store
	// BrokerID defaults to the ID saved in DataDir, or else the lowest free ID.
	BrokerID int32

	// Topics and Queues are declared before any client is served. An existing one gets the settings that have changed since
	// its last declaration, and any other difference is logged. Each has its settings by name, as in the configuration file: "preset" and the
	// options of /configure, and for a topic also "partitions" and topic configs such as "retention.ms".
	Topics, Queues map[string]map[string]any

	// KafkaAddr lists the Kafka listeners as [SCHEME://]HOST:PORT[=ADVERTISED], separated by
	// commas. Port 0 picks a free port. Default: 127.0.0.1:9092.
	KafkaAddr string
	// HTTPAddr lists the HTTP listeners as [SCHEME://]HOST:PORT. Default: 127.0.0.1:6632.
	HTTPAddr string
	// RegistryAddr lists further listeners, in the form of HTTPAddr, that serve only the schema registry, at
	// their root. The HTTP listeners always serve it below /registry. Default: none.
	RegistryAddr string
	// Insecure serves non-loopback addresses that have no scheme without TLS or login.
	Insecure         bool
	AdvertisedAddr   string   // HOST[:PORT] for Kafka clients; default the bound KafkaAddr
	PeerAddr         string   // HOST:PORT at which other brokers reach this one; default the bound KafkaAddr
	HTTPAllowedHosts []string // host names that browsers may use besides localhost and IP addresses; * allows all
	MetricsAddr      string   // HOST:PORT that serves only metrics and health checks, without TLS or login

	HTTPTrustedProxies []string // addresses and networks of the proxies whose X-Forwarded-For names the client
	HTTPPathPrefix     string   // path below which a proxy publishes the HTTP listeners, such as /queen

	// DebugAddr is a loopback HOST:PORT that serves DebugHandler, such as the handlers of
	// net/http/pprof. Importing them here would add them to the program's http.DefaultServeMux.
	DebugAddr    string
	DebugHandler http.Handler

	TLSCert, TLSKey string // PEM, DER or PKCS#12 files of the TLS listeners, reloaded when they change
	TLSClientCA     string // file of the authorities that sign client certificates
	TLSUser         string // part of a client certificate that names the user: cn (default), dn or uri

	KeystorePassword, KeystorePasswordFile     string // for PKCS#12 in TLSCert and TLSKey; the file has precedence
	TruststorePassword, TruststorePasswordFile string // for PKCS#12 in TLSClientCA

	JWTKeys                string // file or https URL of the JWKS that verifies bearer tokens
	JWTIssuer, JWTAudience string // iss and aud claims of a token; required with JWTKeys
	JWTUser, JWTRoles      string // claims that name the user and the roles; defaults "sub" and "roles"

	// SchemaRegistry names another registry with which the console decodes keys and values. Default: the built-in one.
	SchemaRegistry schemaregistry.Config

	AllowIfNoACL  bool   // let every user do anything with a resource that no ACL matches
	AdminPassword string // if set, Start makes the user admin a superuser with this password

	Settings *Settings    // default DefaultSettings()
	Log      *slog.Logger // default: discard
	Version  string       // reported by /status and to other brokers; default queen.Version
}

func (c Config) withDefaults() Config {
	c.DatabaseSchema = cmp.Or(c.DatabaseSchema, store.DefaultSchema)
	c.KafkaAddr = cmp.Or(c.KafkaAddr, "127.0.0.1:9092")
	c.HTTPAddr = cmp.Or(c.HTTPAddr, "127.0.0.1:6632")
	c.Settings = cmp.Or(c.Settings, DefaultSettings())
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	c.Version = cmp.Or(c.Version, queen.Version)
	return c
}

var allowedHost = regexp.MustCompile(`^(\*|\w[\w.-]*)$`)

// Validate checks the ranges of values, and fields that need each other. Start calls it, and
// also checks the listeners, the files and the database.
func (c Config) Validate() error {
	c = c.withDefaults()
	for _, host := range c.HTTPAllowedHosts {
		if !allowedHost.MatchString(host) {
			return fmt.Errorf("--http-allowed-hosts has %q, must be * or host names such as queen.example.com, without scheme, port or spaces", host)
		}
	}
	if _, err := proxy.ParseTrusted(c.HTTPTrustedProxies...); err != nil {
		return fmt.Errorf("--http-trusted-proxies %w", err)
	}
	if _, err := proxy.ParsePrefix(c.HTTPPathPrefix); err != nil {
		return fmt.Errorf("--http-path-prefix %w", err)
	}
	if err := c.SchemaRegistry.Validate(); err != nil {
		return err
	}
	if _, err := declared.Parse(c.Topics, c.Queues); err != nil {
		return err
	}
	if err := store.CheckSchemaName(c.DatabaseSchema); err != nil {
		return fmt.Errorf("--database-schema %w", err)
	}
	switch {
	case c.BrokerID < 0:
		return fmt.Errorf("--broker-id is %d, must not be negative", c.BrokerID)
	case c.TLSCert == "" && c.TLSKey != "":
		return errors.New("--tls-cert and --tls-key must be set together")
	case c.JWTKeys != "" && (c.JWTIssuer == "" || c.JWTAudience == ""):
		return errors.New("--jwt-keys requires --jwt-issuer and --jwt-audience")
	case c.DebugAddr != "" && c.DebugHandler == nil:
		return errors.New("DebugAddr needs a DebugHandler")
	}
	return c.Settings.validate()
}
