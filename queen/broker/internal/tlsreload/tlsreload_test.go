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

	"queenmq/compat/testkit/certs"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/parse/tlsfile"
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
		r, err := Open(Files{tlsfile.File{Path: first.CertFile}, tlsfile.File{Path: first.KeyFile}, tlsfile.File{Path: ca.CertFile}}, slog.New(slog.NewTextHandler(&log, nil)))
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

func TestOnlyRemovalOrExpiryWithdrawsACA(t *testing.T) {
	t.Parallel()
	ca, other := accesstest.NewCA(t), accesstest.NewCA(t) // with the same subject
	reissue := func(ca *accesstest.CA, lifetime time.Duration) string {
		template := *ca.TLS.Leaf
		template.NotAfter = time.Now().Add(lifetime)
		pair, err := certs.Sign(&template, ca.TLS.PrivateKey, nil)
		if err != nil {
			t.Fatal(err)
		}
		return string(pair.CertPEM)
	}
	server := ca.Issue(t, "broker")
	r, err := Open(Files{tlsfile.File{Path: server.CertFile}, tlsfile.File{Path: server.KeyFile}, tlsfile.File{Path: ca.CertFile}}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	renewed, added := reissue(ca, 48*time.Hour), reissue(other, time.Hour)
	for _, step := range []struct {
		name, content string
		trusted       bool
	}{
		{"renewed beside another CA", added + renewed, true},
		{"half written", added + renewed[:100], true},
		{"empty", "", true},
		{"removed", added, false},
		{"expired", reissue(ca, -time.Minute), false},
	} {
		err := os.WriteFile(ca.CertFile, []byte(step.content), 0o600)
		r.Reload()
		if err != nil || r.TrustsCA(ca.TLS.Leaf) != step.trusted {
			t.Errorf("%s: want trusted=%t (%v)", step.name, step.trusted, err)
		}
	}
}
