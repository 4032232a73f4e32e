package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/cmd/queen/bench"
	"queenmq/cmd/queen/login"
	"queenmq/compat/broker"
	"queenmq/compat/kafkanode"
	"queenmq/compat/testkit/proxy"
	"queenmq/store/localpg"
)

// lab runs the servers that are measured. All but Kafka use one embedded PostgreSQL, each with a
// database of its own.
type lab struct {
	options
	dataDir string
	pg      broker.PG
	db      *bench.Database
	delay   *proxy.Server   // nil unless the round trip to PostgreSQL is lengthened
	kafka   *kafkanode.Node // started on first use, and then kept so that it stays warm
	warm    map[string]bool // the kinds of load that Kafka has had
	serial  int
	cleanup []func() error // run in reverse order
}

func startLab(ctx context.Context, o options, delay time.Duration) (l *lab, err error) {
	l = &lab{options: o, warm: map[string]bool{}}
	l.dataDir, err = l.tempDir()
	if err != nil {
		return l, err
	}
	server, err := localpg.Start(ctx, localpg.Config{DataDir: l.dataDir, Settings: o.settings})
	if err != nil {
		return l, err
	}
	l.onClose(func() error { return server.Stop(context.WithoutCancel(ctx)) })
	l.pg, err = broker.Postgres(l.dataDir)
	if err != nil {
		return l, err
	}
	l.db, err = bench.OpenDatabase(ctx, l.pg.URL(), "report")
	if err != nil {
		return l, err
	}
	l.onClose(func() error { return l.db.Close(context.WithoutCancel(ctx)) })
	if delay == 0 {
		return l, nil
	}
	l.delay, err = startDelayProxy(ctx, l.pg.Socket(), delay)
	if err != nil {
		return l, err
	}
	l.onClose(l.delay.Close)
	return l, nil
}

func (l *lab) onClose(f func() error) { l.cleanup = append(l.cleanup, f) }

// scope returns a function that stops everything started after this call, except Kafka.
func (l *lab) scope() func() error {
	n := len(l.cleanup)
	return func() (err error) {
		for _, f := range slices.Backward(l.cleanup[n:]) {
			err = errors.Join(err, f())
		}
		l.cleanup = l.cleanup[:n]
		return err
	}
}

func (l *lab) close() (err error) {
	if l.kafka != nil {
		err = l.kafka.Stop()
	}
	for _, f := range slices.Backward(l.cleanup) {
		err = errors.Join(err, f())
	}
	return err
}

func (l *lab) tempDir() (string, error) {
	dir, err := broker.NewDataDir()
	if err == nil {
		l.onClose(func() error { return broker.Discard(dir) })
	}
	return dir, err
}

// name returns a new name for a topic, queue or database.
func (l *lab) name() string {
	l.serial++
	return fmt.Sprintf("bench%d", l.serial)
}

func (l *lab) exec(ctx context.Context, databaseURL, sql string) error {
	conn, err := pgx.Connect(ctx, databaseURL)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, sql)
	return err
}

// newDatabase creates a database and returns its URL.
func (l *lab) newDatabase(ctx context.Context) (string, error) {
	name := l.name()
	if err := l.exec(ctx, l.pg.URL(), "CREATE DATABASE "+name); err != nil {
		return "", err
	}
	l.onClose(func() error {
		return l.exec(context.WithoutCancel(ctx), l.pg.URL(), "DROP DATABASE "+name+" WITH (FORCE)")
	})
	location := l.pg.URL()
	if l.delay != nil {
		location = l.pg.URLAt(l.delay.Addr().String())
	}
	u, err := url.Parse(location)
	if err != nil {
		return "", err
	}
	u.Path = "/" + name
	return u.String(), nil
}

// target is a running server. Fields that it has no use for are empty.
type target struct {
	kafka, http string            // host:port
	nats        string            // URL
	database    string            // URL
	brokers     []*broker.Process // the first has the addresses above
	config      broker.Config     // of each broker, apart from its directory
	login       *login.Config     // nil for open listeners
}

// startBroker runs a Queen binary on a new database.
func (l *lab) startBroker(ctx context.Context, binary string, args ...string) (t target, err error) {
	t.database, err = l.newDatabase(ctx)
	if err != nil {
		return t, err
	}
	t.config = broker.Config{Binary: binary, DatabaseURL: t.database, Args: args}
	if err := l.addBroker(ctx, &t); err != nil {
		return t, err
	}
	t.kafka, t.http = t.brokers[0].Kafka, t.brokers[0].HTTP
	return t, nil
}

func (l *lab) startKafka(ctx context.Context) (t target, err error) {
	if l.kafka == nil {
		l.kafka, err = kafkanode.Start(ctx, kafkanode.AsShipped())
		if err != nil {
			return t, err
		}
	}
	return target{kafka: l.kafka.Addr}, nil
}
