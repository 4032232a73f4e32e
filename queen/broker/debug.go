package broker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"queenmq/queen/broker/internal/listenaddr"
)

// openDebug serves Config.DebugHandler. It accepts only loopback addresses, because profiles
// expose the broker's internals.
func (b *Broker) openDebug(ctx context.Context) error {
	addr := b.cfg.DebugAddr
	if addr == "" {
		return nil
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return fmt.Errorf("--debug-addr: %w", err)
	}
	if !listenaddr.Loopback(host) {
		return fmt.Errorf("--debug-addr %s is reachable from other hosts: use a loopback address such as 127.0.0.1:6060", addr)
	}
	l, err := b.bind(ctx, "debug", addr)
	if err != nil {
		return err
	}
	server := &http.Server{Handler: b.cfg.DebugHandler, ReadHeaderTimeout: 10 * time.Second}
	b.onClose("debug server", func(context.Context) error { return server.Close() })
	b.running.Go(func() {
		if err := server.Serve(l); err != nil && !errors.Is(err, http.ErrServerClosed) {
			b.fail(fmt.Errorf("debug server: %w", err))
		}
	})
	b.log.Info("serving pprof profiles", "url", "http://"+l.Addr().String()+"/debug/pprof/")
	return nil
}
