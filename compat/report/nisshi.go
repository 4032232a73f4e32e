package main

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"queenmq/cmd/queen/bench"
	"queenmq/compat/testkit/poll"
)

// nisshiBinary is where `make bench NAME=report NISSHI=1` installs the other Kafka broker on PostgreSQL.
const nisshiBinary = "bin/nisshi/bin/nisshi"

func againstNisshi() []comparison {
	nisshi := peer{name: "nisshi", start: startNisshi}
	json := stream{kind: bench.JSON, size: 1024, partitions: 12}
	return []comparison{
		{name: "Produce one record at a time", load: syncProduce(1, 1, 1), against: nisshi, light: true},
		{name: "Produce one record at a time, 32 clients", load: syncProduce(32, 1, 1), against: nisshi, light: true},
		{name: "Offset commits of 32 groups", load: commits(32), against: nisshi, light: true},
		{name: "Produce " + json.String(), load: produce(json), against: nisshi},
		{name: "Consume 64 MB of " + json.String(), load: consume(json, 64), against: nisshi},
	}
}

// startNisshi runs nisshi with its default settings on a new database, and waits until it listens.
func startNisshi(ctx context.Context, l *lab, delayed bool) (t target, err error) {
	t.database, err = l.newDatabase(ctx, delayed)
	if err != nil {
		return t, err
	}
	// nisshi refuses a URL that has a user but no host.
	storage, err := url.Parse(t.database)
	if err != nil {
		return t, err
	}
	storage.RawQuery, storage.User = storage.RawQuery+"&user="+storage.User.Username(), nil
	t.kafka, err = freeAddress(ctx)
	if err != nil {
		return t, err
	}
	cmd := exec.CommandContext(ctx, filepath.Join(l.root, nisshiBinary), "broker", "--silent", "--storage-engine", storage.String(),
		"--listener-url", "tcp://"+t.kafka, "--advertised-listener-url", "tcp://"+t.kafka)
	// Variables and a .env file would change its settings.
	cmd.Env, cmd.Dir, cmd.Stderr = []string{}, l.dataDir, os.Stderr
	return t, l.startListening(ctx, cmd, t.kafka)
}

// startListening runs a peer until the lab's scope ends, and waits until it listens on addr.
func (l *lab) startListening(ctx context.Context, cmd *exec.Cmd, addr string) error {
	if err := cmd.Start(); err != nil {
		return err
	}
	running, exited := context.WithCancelCause(ctx)
	waited := make(chan struct{})
	go func() {
		defer close(waited)
		_ = cmd.Wait() // the process state tells more
		exited(fmt.Errorf("%s ended with %s", filepath.Base(cmd.Path), cmd.ProcessState))
	}()
	l.onClose(func() error {
		_ = cmd.Process.Kill() // it may have ended
		<-waited
		return nil
	})
	return awaitListener(running, addr)
}

func freeAddress(ctx context.Context) (string, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return listener.Addr().String(), listener.Close()
}

func awaitListener(ctx context.Context, addr string) error {
	return poll.Within(time.Minute).Retry(ctx, func() error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}
