package tlsreload

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"queenmq/queen/access/accesstest"
)

// handshake returns the common name of the server's certificate.
func handshake(ctx context.Context, server, client *tls.Config) (string, error) {
	a, b := net.Pipe()
	conn, clientErr := tls.Client(b, client), make(chan error, 1)
	go func() {
		clientErr <- conn.HandshakeContext(ctx)
		_, _ = io.Copy(io.Discard, b)
	}()
	_ = a.SetDeadline(time.Now().Add(time.Millisecond)) // fake time: passes only if both ends are blocked
	err := tls.Server(a, server).HandshakeContext(ctx)
	a.Close()
	if err := errors.Join(err, <-clientErr); err != nil {
		return "", err
	}
	return conn.ConnectionState().PeerCertificates[0].Subject.CommonName, nil
}

func TestFilesAreReplacedDuringHandshakes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ca := accesstest.NewCA(t)
		first, second := ca.Issue(t, "first"), ca.Issue(t, "second")
		var log strings.Builder
		r, err := Open(Files{first.CertFile, first.KeyFile, ca.CertFile}, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		go r.Run(t.Context())
		server := r.Config(tls.RequireAndVerifyClientCert)
		client := &tls.Config{ServerName: "localhost", RootCAs: ca.Pool, Certificates: []tls.Certificate{first.TLS}}
		var clients sync.WaitGroup
		for range 4 {
			clients.Go(func() {
				for range 4 {
					<-time.After(reloadEvery) // at the moment of each reload
					if _, err := handshake(t.Context(), server, client); err != nil {
						t.Error(err)
					}
				}
			})
		}
		replace := func(file, with, want string) {
			t.Helper()
			if err := os.Rename(with, file); err != nil {
				t.Fatal(err)
			}
			<-time.After(2*reloadEvery + time.Second)
			if got, err := handshake(t.Context(), server, client); got != want {
				t.Errorf("got certificate %q (%v), want %q", got, err, want)
			}
		}
		replace(first.CertFile, second.CertFile, "first") // the key does not match yet
		replace(first.KeyFile, second.KeyFile, "second")
		clients.Wait()
		replace(ca.CertFile, accesstest.NewCA(t).CertFile, "")
		synctest.Wait()
		for line, want := range map[string]int{"cannot reload": 1, "expires soon": 1, "reloaded": 2} {
			if strings.Count(log.String(), line) != want {
				t.Errorf("want %q %d times in the log:\n%s", line, want, &log)
			}
		}
	})
}
