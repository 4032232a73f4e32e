package kafkaread

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/certs"
)

func TestARefusedCertificateNamesItsCause(t *testing.T) {
	t.Parallel()
	valid := time.Now().Add(time.Hour)
	for want, c := range map[string]struct {
		template  x509.Certificate
		untrusted bool
	}{
		"only in the common name":         {template: x509.Certificate{NotAfter: valid}},
		"one of the certificate's host":   {template: x509.Certificate{NotAfter: valid, DNSNames: []string{"other"}}},
		"renew the certificate":           {template: x509.Certificate{NotAfter: time.Now().Add(-time.Hour), DNSNames: []string{"localhost"}}},
		"set ssl.truststore.location or ": {template: x509.Certificate{NotAfter: valid, DNSNames: []string{"localhost"}}, untrusted: true},
	} {
		c.template.Subject = pkix.Name{CommonName: "localhost"}
		pair, err := certs.New(&c.template, nil)
		if err != nil {
			t.Fatal(err)
		}
		server := httptest.NewUnstartedServer(nil)
		server.TLS = &tls.Config{Certificates: []tls.Certificate{pair.TLS}}
		server.Config.ErrorLog = log.New(io.Discard, "", 0)
		server.StartTLS()
		t.Cleanup(server.Close)
		roots := x509.NewCertPool()
		if !c.untrusted {
			roots.AddCert(server.Certificate())
		}
		_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
		_, err = Open(t.Context(), Config{Seeds: []string{"127.0.0.1:" + port}, TLS: &tls.Config{RootCAs: roots, ServerName: "localhost"}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
