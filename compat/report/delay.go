package main

import (
	"context"
	"io"
	"net"
	"sync"
	"time"
)

// delayProxy forwards loopback connections to a Unix socket, and delays each response.
type delayProxy struct {
	listener net.Listener
	cancel   context.CancelFunc
	wg       sync.WaitGroup
}

func startDelayProxy(ctx context.Context, socket string, delay time.Duration) (*delayProxy, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	p := &delayProxy{listener: listener, cancel: cancel}
	p.wg.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			p.wg.Go(func() { forward(ctx, client, socket, delay) })
		}
	})
	return p, nil
}

func (p *delayProxy) addr() string { return p.listener.Addr().String() }

func (p *delayProxy) close() error {
	p.cancel()
	defer p.wg.Wait()
	return p.listener.Close()
}

// forward serves one connection until either side closes it.
func forward(ctx context.Context, client net.Conn, socket string, delay time.Duration) {
	defer client.Close()
	server, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if err != nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() {
		_ = client.Close()
		_ = server.Close()
	})
	type chunk struct {
		data []byte
		due  time.Time
	}
	// Reading goes on during a delay, so that a long response is delayed only once.
	chunks := make(chan chunk, 256)
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		defer cancel()
		_, _ = io.Copy(server, client)
	})
	wg.Go(func() {
		defer cancel()
		for c := range chunks {
			<-time.After(time.Until(c.due))
			_, _ = client.Write(c.data) // a closed client also ends the copy above
		}
	})
	defer close(chunks)
	for buf := make([]byte, 64<<10); ; {
		n, err := server.Read(buf)
		if err != nil {
			return
		}
		chunks <- chunk{append([]byte(nil), buf[:n]...), time.Now().Add(delay)}
	}
}
