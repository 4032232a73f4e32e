//go:build long

package broker

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"queenmq/compat/testkit/certs"
	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
)

// securedBroker has one Kafka and one HTTP listener with TLS. Every user may read orders.
type securedBroker struct {
	*Broker
	t      *testing.T
	ca     *accesstest.CA
	issuer *accesstest.Issuer
	log    *logs.Buffer
	polls  float64 // started by longPoll
}

func startSecured(t *testing.T, kafkaScheme, httpScheme string) *securedBroker {
	s, cfg := &securedBroker{t: t, ca: accesstest.NewCA(t), issuer: accesstest.NewIssuer(t)}, testConfig(t)
	cert := s.ca.Issue(t, "broker")
	cfg.KafkaAddr, cfg.HTTPAddr, cfg.MetricsAddr = kafkaScheme+"://"+anyPort, httpScheme+"://"+anyPort, anyPort
	cfg.TLSCert, cfg.TLSKey, cfg.TLSClientCA, cfg.AdminPassword = cert.CertFile, cert.KeyFile, s.ca.CertFile, "secret"
	cfg.JWTKeys, cfg.JWTIssuer, cfg.JWTAudience = s.issuer.Config.Keys, s.issuer.Config.Issuer, s.issuer.Config.Audience
	if kafkaScheme == "anonymous_ssl" {
		cfg.TLSClientCA = ""
	}
	s.log = captureLog(&cfg)
	s.Broker = start(t, cfg)
	push(t, s.Broker, "first")
	check(t, s.access.CreateACLs(t.Context(), nil, []access.ACL{
		accesstest.Allow(access.Wildcard, access.Read, access.Topic("orders")), accesstest.Allow(access.Wildcard, access.Read, access.DefaultGroupOf("orders")),
	}))
	return s
}

// clientTLS sends the certificate even if the broker asks for another CA's.
func (s *securedBroker) clientTLS(certificate tls.Certificate) *tls.Config {
	return &tls.Config{
		RootCAs: s.ca.Pool, ServerName: "localhost", ClientSessionCache: tls.NewLRUClientSessionCache(1),
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certificate, nil },
	}
}

func (s *securedBroker) httpClient(config *tls.Config) *http.Client {
	jar, err := cookiejar.New(nil)
	check(s.t, err)
	client := &http.Client{Jar: jar, Transport: &http.Transport{TLSClientConfig: config}}
	s.t.Cleanup(client.CloseIdleConnections)
	return client
}

// request returns the status and the body, or the error.
func (s *securedBroker) request(client *http.Client, method, path, authorization string) string {
	req, _ := http.NewRequestWithContext(s.t.Context(), method, s.HTTPURL()+path, nil)
	req.Header.Set("Authorization", authorization)
	res, err := client.Do(req)
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body)
	return res.Status + " " + string(body)
}

// longPoll takes the only message, and returns a function that awaits the end of a second pop.
func (s *securedBroker) longPoll(client *http.Client, authorization string) func() string {
	s.t.Helper()
	if got := s.request(client, "POST", "/api/v1/pop/queue/orders?autoAck=true", authorization); !strings.HasPrefix(got, "20") {
		s.t.Fatal(got)
	}
	inFlight, result := func() bool { return s.metric("queen_http_requests_in_flight") == s.polls }, make(chan string, 1)
	poll.Until(s.t, "only long polls are in flight", inFlight)
	s.polls++
	go func() {
		result <- s.request(client, "POST", "/api/v1/pop/queue/orders?wait=true&timeout=60000", authorization)
	}()
	poll.Until(s.t, "the long poll starts", func() bool { return inFlight() || len(result) > 0 })
	return func() string { return <-result }
}

func (s *securedBroker) metric(name string) (sum float64) {
	families, _ := s.metrics.Gather()
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == name {
				sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return sum
}

func (s *securedBroker) awaitLog(text string) {
	poll.Until(s.t, text, func() bool { return strings.Contains(s.log.String(), text) })
}

const (
	adminLogin       = "Basic YWRtaW46c2VjcmV0"
	closedAsDistrust = "its CA or the key of its token was withdrawn"
)

func TestWithdrawingAKeyEndsItsSessions(t *testing.T) {
	t.Parallel()
	s := startSecured(t, "sasl_ssl", "https")
	token, config := s.issuer.Token(t, "ann", nil), s.clientTLS(tls.Certificate{})
	defer consume(t, s.Broker, `"first"`, kgo.DialTLSConfig(config), kgo.SASL(oauth.Auth{Token: token}.AsMechanism())).Close()
	poll, browser := s.longPoll(s.httpClient(config), "Bearer "+token), s.httpClient(config)
	s.request(browser, "GET", "/console/login", "")
	page, err := url.Parse(s.HTTPURL() + "/console/login")
	check(t, err)
	res, err := browser.PostForm(page.String(), url.Values{"token": {token}, "csrf": {browser.Jar.Cookies(page)[0].Value}})
	check(t, err)
	check(t, res.Body.Close())
	loggedIn := func() bool { return strings.Contains(s.request(browser, "GET", "/console/topics", ""), "Log out") }
	if !loggedIn() {
		t.Fatal("the console refused the token")
	}

	next := accesstest.NewIssuer(t)
	check(t, os.Rename(next.Config.Keys, s.cfg.JWTKeys))
	_, err = s.access.LoginToken(t.Context(), "", next.Token(t, "bob", nil)) // an unknown key causes a reload
	check(t, err)
	if got := poll(); !strings.HasPrefix(got, "401") || loggedIn() {
		t.Errorf("long poll: %s; console session: %t", got, loggedIn())
	}
	s.awaitLog(closedAsDistrust)
}

func TestWithdrawingACAEndsItsConnections(t *testing.T) {
	t.Parallel()
	s := startSecured(t, "ssl", "ssl")
	ann := s.ca.Issue(t, "ann").TLS
	defer consume(t, s.Broker, `"first"`, kgo.DialTLSConfig(s.clientTLS(ann))).Close()
	client := s.httpClient(s.clientTLS(ann))
	polls := []func() string{s.longPoll(client, ""), s.longPoll(s.httpClient(s.clientTLS(ann)), adminLogin)}

	check(t, os.Rename(accesstest.NewCA(t).CertFile, s.cfg.TLSClientCA))
	s.credentials.tls.Reload()
	for _, poll := range polls {
		if got := poll(); strings.HasPrefix(got, "20") {
			t.Errorf("long poll: %s", got)
		}
	}
	s.awaitLog(closedAsDistrust)
	client.CloseIdleConnections()
	if got := s.request(client, "GET", "/health", ""); strings.HasPrefix(got, "20") {
		t.Errorf("with a cached TLS session: %s", got)
	}
}

func TestRefusedCertificatesAreAuditedAndCounted(t *testing.T) {
	t.Parallel()
	for _, address := range []func(*Broker) string{(*Broker).KafkaAddr, (*Broker).HTTPAddr} {
		s := startSecured(t, "ssl", "ssl")
		changed := func(change func(*x509.Certificate)) tls.Certificate {
			c := s.ca.Issue(t, "ann").TLS
			change(c.Leaf)
			pair, err := certs.Sign(c.Leaf, c.PrivateKey, &s.ca.TLS)
			check(t, err)
			return pair.TLS
		}
		probe, err := net.Dial("tcp", address(s.Broker)) // a health check is no failed login
		check(t, err)
		check(t, probe.Close())
		refused := map[string]tls.Certificate{
			"sent no certificate":                            {},
			`not from a trusted CA" subject="CN=eve,O=test"`: accesstest.NewCA(t).Issue(t, "eve").TLS,
			"has expired or":                                 changed(func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }),
			"clientAuth":                                     changed(func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }),
			"key is unusable":                                {Certificate: s.ca.Issue(t, "ann").TLS.Certificate, PrivateKey: s.ca.TLS.PrivateKey},
			"no usable cn":                                   s.ca.Issue(t, "").TLS,
		}
		for reason, certificate := range refused {
			conn, err := tls.Dial("tcp", address(s.Broker), s.clientTLS(certificate))
			check(t, err) // in TLS 1.3 the refusal comes after the client's handshake
			_, _ = fmt.Fprint(conn, "GET /api/v1/users HTTP/1.0\r\n\r\n")
			s.awaitLog(reason)
			_ = conn.Close()
		}
		if lines, count := strings.Count(s.log.String(), `"login failed" audit=true`), s.metric("queen_login_failures_total"); lines != len(refused) || int(count) != lines {
			t.Errorf("%d audit lines and a count of %v, want %d:\n%s", lines, count, len(refused), s.log)
		}
	}
}

func TestAnonymousTLSListenersApplyACLs(t *testing.T) {
	t.Parallel()
	s := startSecured(t, "anonymous_ssl", "anonymous_ssl")
	config := s.clientTLS(tls.Certificate{})
	kafka, client := consume(t, s.Broker, `"first"`, kgo.DialTLSConfig(config), kgo.DisableIdempotentWrite()), s.httpClient(config)
	defer kafka.Close()
	if err := kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("produce: %v", err)
	}
	for _, c := range []struct{ method, path, authorization, want string }{
		{"POST", "/api/v1/pop/queue/orders", "", "200"},
		{"GET", "/api/v1/users", "", "User:ANONYMOUS needs"},
		{"GET", "/api/v1/users", adminLogin, "200"},
		{"GET", "/console/topics", "", ">Log in</a>"},
		{"GET", "/console/users", "", "403"},
	} {
		if got := s.request(client, c.method, c.path, c.authorization); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %.300s", c, got)
		}
	}
	if strings.Contains(s.request(client, "GET", "/console/topics", ""), "is the superuser") {
		t.Error("the console calls these visitors superusers")
	}

	cfg, db := s.cfg, testConfig(t)
	cfg.DatabaseURL, cfg.DatabaseSchema, cfg.AdminPassword = db.DatabaseURL, db.DatabaseSchema, ""
	wantStartError(t, cfg, "no superuser could log in")
}
