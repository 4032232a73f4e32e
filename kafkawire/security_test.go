package kafkawire

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/sasl"
	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/store"
	"queenmq/store/storetest"
)

// realm holds users and ACLs in PostgreSQL, for any number of test servers.
type realm struct {
	*access.Service
	t      testing.TB
	db     *store.DB
	issuer *accesstest.Issuer
}

func newRealm(t testing.TB) *realm {
	r := &realm{t: t, db: storetest.Isolated(t), issuer: accesstest.NewIssuer(t)}
	r.Service = accesstest.Open(t, access.Config{DB: r.db, VerifyToken: r.issuer.Verifier(t).Verify})
	return r
}

// otherBroker returns the realm as a second broker has it.
func (r *realm) otherBroker() *realm {
	other := *r
	other.Service = accesstest.Open(r.t, access.Config{DB: r.db})
	return &other
}

func (r *realm) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *realm) grant(user string, op access.Operation, resources ...access.Resource) {
	r.t.Helper()
	for _, resource := range resources {
		r.must(r.CreateACLs(r.t.Context(), nil, []access.ACL{accesstest.Allow(user, op, resource)}))
	}
}

func (r *realm) revokeAll() {
	_, err := r.DeleteACLs(r.t.Context(), nil, []access.Filter{access.AnyACL()})
	r.must(err)
}

// securedServer has the topic "t", an open listener and a SASL listener.
type securedServer struct {
	*testServer
	realm    *realm
	saslAddr string
}

func (r *realm) open(t testing.TB, change ...func(*Config)) *securedServer {
	key, err := NewPeerIdentity()
	r.must(err)
	change = append(change, new(fakeTxns).install, func(c *Config) { c.Access, c.Peer = r.Service, key })
	d := &securedServer{realm: r, testServer: open(t, change...)}
	d.fake.topic("t", 1)
	d.saslAddr = d.listen(Listener{Name: "SASL", SASL: true})
	return d
}

// listen serves a listener on a loopback port and returns its address.
func (d *securedServer) listen(listener Listener) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	d.realm.must(err)
	go func() { _ = d.ServeListener(l, listener) }()
	return l.Addr().String()
}

// connect uses TLS if cfg is not nil.
func (d *securedServer) connect(addr string, cfg *tls.Config) *client {
	nc, err := net.Dial("tcp", addr)
	d.realm.must(err)
	d.realm.must(nc.SetDeadline(time.Now().Add(30 * time.Second)))
	if cfg != nil {
		nc = tls.Client(nc, cfg)
	}
	d.t.Cleanup(func() { _ = nc.Close() })
	return &client{t: d.t, conn: nc, fmt: kmsg.NewRequestFormatter(kmsg.FormatterClientID("test"))}
}

func (d *securedServer) stranger() *client { return d.connect(d.saslAddr, nil) }

// as returns a client that has logged in with a token.
func (d *securedServer) as(user string) *client {
	c := d.stranger()
	c.want("login", c.login(sasl.OAuthBearer, d.realm.bearer(user, nil)).ErrorCode, errcode.None)
	return c
}

func (r *realm) bearer(user string, claims map[string]any) string {
	return "n,,\x01auth=Bearer " + r.issuer.Token(r.t, user, claims) + "\x01\x01"
}

func (c *client) handshake(version int16, mechanism string) int16 {
	c.t.Helper()
	return ask[*kmsg.SASLHandshakeResponse](c, &kmsg.SASLHandshakeRequest{Version: version, Mechanism: mechanism}).ErrorCode
}

func (c *client) authenticate(token string) *kmsg.SASLAuthenticateResponse {
	c.t.Helper()
	return ask[*kmsg.SASLAuthenticateResponse](c, &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte(token)})
}

func (c *client) login(mechanism, token string) *kmsg.SASLAuthenticateResponse {
	c.t.Helper()
	c.want("SaslHandshake", c.handshake(1, mechanism), errcode.None)
	return c.authenticate(token)
}

func oneRecord() *kmsg.ProduceRequest {
	return produceRequest(9, -1, "t", batch(nil, record{value: "x"}))
}

func (c *client) produceCode() int16 {
	c.t.Helper()
	return produced(ask[*kmsg.ProduceResponse](c, oneRecord())).ErrorCode
}

// refuses checks that the server closes the connection instead of responding to req.
func (c *client) refuses(req kmsg.Request) {
	c.t.Helper()
	_, _ = c.conn.Write(c.fmt.AppendRequest(nil, req, 0)) // it may be closed already
	if _, _, err := c.frame(); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		c.t.Errorf("%T: %v, want the connection closed", req, err)
	}
}
