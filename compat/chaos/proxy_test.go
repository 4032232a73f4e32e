//go:build long

package chaos

import (
	"context"
	"io"
	"net"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

// postgres starts a broker and returns its embedded PostgreSQL, with a proxy in front of it.
func postgres(t *testing.T) (broker.PG, *Proxy) {
	t.Helper()
	dir := broker.TempDataDir(t)
	harness.Start(t, broker.Config{DataDir: dir})
	pg, err := broker.Postgres(dir)
	if err != nil {
		t.Fatal(err)
	}
	p, err := NewProxy(t.Context(), "unix", pg.Socket())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	return pg, p
}

func connect(ctx context.Context, t *testing.T, url string) *pgx.Conn {
	t.Helper()
	c, err := pgx.Connect(ctx, url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close(context.WithoutCancel(ctx)) })
	return c
}

// echo starts a TCP echo server and returns its address.
func echo(t *testing.T) string {
	t.Helper()
	ln, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				_, _ = io.Copy(c, c)
			}()
		}
	}()
	return ln.Addr().String()
}
