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
package broker
