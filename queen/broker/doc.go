// Package broker runs a whole broker inside a Go program: the engine, the Kafka and HTTP
// listeners, and the web console. It is the code behind queen serve, and has the same defaults
// and safety rules.
//
//	b, err := broker.Start(ctx, broker.Config{DatabaseURL: url, KafkaAddr: "127.0.0.1:0", HTTPAddr: "127.0.0.1:0"})
//	if err != nil {
//		return err
//	}
//	defer b.Close(context.WithoutCancel(ctx))
//
// Connect to [Broker.KafkaAddr] and [Broker.HTTPURL], or call [Broker.Engine] directly. The
// package installs no signal handler and keeps no global state, so a process can run several
// brokers. It links neither the S3 client nor embedded PostgreSQL. See docs/go.md.
//
// # Files
//
//	broker.go           Start and Close: the order of the components
//	config.go           Config and its validation
//	settings.go         limits and timeouts, with their defaults and ranges
//	database.go         the data directory, migration, and waiting for the database
//	engine.go           configures the engine and the Kafka and HTTP servers; drains groups
//	listeners.go        binds and serves the Kafka, HTTP, registry and metrics ports
//	cut_off.go          closes the Kafka ports while the broker is cut off
//	forwarding.go       connects the HTTP listeners to the preferred broker
//	address.go          advertised and peer addresses
//	security.go         certificates, tokens and the access service
//	console.go          opens the web console and its schema registry
//	warnings.go         logs risks in the setup, at startup and when they appear
//	identity.go         the broker ID saved in the data directory
//	shared_disk.go      a file store on the disk of embedded PostgreSQL
//	debug.go            the debug listener
package broker
