package main

import (
	"bytes"
	"context"
	"net"
	"sync"
	"time"

	"queenmq/compat/testkit/proxy"
)

// startDelayProxy forwards loopback connections to a Unix socket, and delays each response.
func startDelayProxy(ctx context.Context, socket string, delay time.Duration) (*proxy.Server, error) {
	return proxy.Listen(ctx, "tcp", "127.0.0.1:0", proxy.To("unix", socket, func(client, server net.Conn) {
		type chunk struct {
			data []byte
			due  time.Time
		}
		// Reading goes on during a delay, so that a long response is delayed only once.
		chunks := make(chan chunk, 256)
		var wg sync.WaitGroup
		wg.Go(func() { proxy.Copy(server, client, nil) })
		wg.Go(func() {
			defer client.Close()
			for c := range chunks {
				<-time.After(time.Until(c.due))
				_, _ = client.Write(c.data) // a closed client also ends the copy above
			}
		})
		for data := range proxy.Chunks(server, 64<<10) {
			chunks <- chunk{bytes.Clone(data), time.Now().Add(delay)}
		}
		close(chunks)
		wg.Wait()
	}))
}
