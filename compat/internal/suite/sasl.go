package suite

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"queenmq/cmd/queen/login"
)

var saslCases = []Case{
	{"sasl/wrong-password-is-58-and-closes", wrongPassword},
	{"sasl/unknown-mechanism-is-33", unknownMechanism},
	{"sasl/request-before-login-closes", requestBeforeLogin},
	{"sasl/scram-credentials-are-validated", scramCredentials},
}

// logIn runs a SASL exchange and returns its error code.
func (w *Wire) logIn(m sasl.Mechanism) int16 {
	if code := Ask[*kmsg.SASLHandshakeResponse](w, &kmsg.SASLHandshakeRequest{Mechanism: m.Name()}, 1).ErrorCode; code != 0 {
		return code
	}
	session, token, err := m.Authenticate(w.T.ctx, w.Conn.RemoteAddr().String())
	w.T.Must(err, "start SASL")
	for done := false; !done || len(token) > 0; {
		resp := Ask[*kmsg.SASLAuthenticateResponse](w, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: token}, 1)
		if resp.ErrorCode != 0 || done {
			return resp.ErrorCode
		}
		done, token, err = session.Challenge(resp.SASLAuthBytes)
		w.T.Must(err, "continue SASL")
	}
	return 0
}

// needLogin skips a case unless the suite runs against a SASL listener.
func (t *T) needLogin() {
	if t.login.SASL() == nil {
		t.Skipf("needs a superuser's login on a SASL listener")
	}
}

// dialWithoutLogin connects to a SASL listener and leaves the login to the caller.
func (t *T) dialWithoutLogin(addrs ...string) *Wire {
	t.needLogin()
	conn, err := t.connect(addrs...)
	t.Must(err, "dial")
	return t.newWire(conn)
}

// newUser creates a SCRAM user without permissions. It is deleted at the end of the case.
func (t *T) newUser() *login.Config {
	t.needLogin()
	t.Max(kmsg.AlterUserSCRAMCredentials, Newest)
	u := &login.Config{User: t.name("compat"), Password: rand.Text()}
	altered, err := t.Admin().AlterUserSCRAMs(t.ctx, nil, []kadm.UpsertSCRAM{{User: u.User, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: u.Password}})
	t.Must(err, "create user")
	t.Must(altered.Error(), "create user")
	t.undo(&kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: u.User, Mechanism: 1}}})
	return u
}

// undo sends a request at the end of the case. Its result does not affect the outcome.
func (t *T) undo(req kmsg.Request) {
	cl := t.Client()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.ctx), cleanupMax/2)
		defer cancel()
		_, _ = cl.Request(ctx, req)
	})
}

// dialAs logs in as a new user, waiting for the credentials to reach the broker.
func (t *T) dialAs(u *login.Config, addrs ...string) (w *Wire) {
	t.awaitCode("login", 0, func() int16 {
		w = t.dialWithoutLogin(addrs...)
		return w.logIn(u.SASL())
	})
	return w
}

// awaitCode repeats a request until it returns want. Brokers apply changes to users and
// ACLs asynchronously.
func (t *T) awaitCode(what string, want int16, request func() int16) {
	for got := request(); got != want; got = request() {
		if !t.Pause(100 * time.Millisecond) {
			t.Fatalf("%s: returned %s, want %s", what, CodeName(got), CodeName(want))
		}
	}
}

func (w *Wire) wantClosed() {
	if !w.ended(20 * time.Second) {
		w.T.Errorf("the connection is still open")
	}
}

func wrongPassword(_ context.Context, t *T) {
	u := t.newUser()
	t.dialAs(u, t.brokers...)
	for _, name := range []string{u.User, t.name("nobody")} {
		w := t.dialWithoutLogin(t.brokers...)
		t.WantCode("login", w.logIn((&login.Config{User: name, Password: "wrong"}).SASL()), kerr.SaslAuthenticationFailed.Code)
		w.wantClosed()
	}
}

func unknownMechanism(_ context.Context, t *T) {
	resp := Ask[*kmsg.SASLHandshakeResponse](t.dialWithoutLogin(t.brokers...), &kmsg.SASLHandshakeRequest{Mechanism: "UNKNOWN"}, 1)
	t.WantCode("SaslHandshake", resp.ErrorCode, kerr.UnsupportedSaslMechanism.Code)
	if !slices.Contains(resp.SupportedMechanisms, t.login.SASL().Name()) {
		t.Errorf("the mechanisms %v lack the one in use", resp.SupportedMechanisms)
	}
}

func requestBeforeLogin(_ context.Context, t *T) {
	w := t.dialWithoutLogin(t.brokers...)
	t.WantCode("ApiVersions", Ask[*kmsg.ApiVersionsResponse](w, kmsg.NewPtrApiVersionsRequest(), 0).ErrorCode, 0)
	w.Send(kmsg.NewPtrMetadataRequest(), t.Max(kmsg.Metadata, Newest))
	w.wantClosed()
}

func scramCredentials(_ context.Context, t *T) {
	u, w := t.newUser(), t.Dial()
	describe := func(name string) kmsg.DescribeUserSCRAMCredentialsResponseResult {
		req := &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: name}}}
		return Ask[*kmsg.DescribeUserSCRAMCredentialsResponse](w, req, 0).Results[0]
	}
	t.awaitCode("describe", 0, func() int16 { return describe(u.User).ErrorCode })
	if got := describe(u.User).CredentialInfos; len(got) != 1 || got[0].Mechanism != 1 || got[0].Iterations != 4096 {
		t.Errorf("credentials %+v, want SCRAM-SHA-256 with 4096 iterations", got)
	}
	t.WantCode("describe an unknown user", describe(t.name("nobody")).ErrorCode, kerr.ResourceNotFound.Code)

	type upsert = kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	set := func(mechanism int8, iterations int32) upsert {
		return upsert{Name: u.User, Mechanism: mechanism, Iterations: iterations, Salt: []byte(rand.Text()), SaltedPassword: make([]byte, 32)}
	}
	alter := func(what string, want *kerr.Error, req *kmsg.AlterUserSCRAMCredentialsRequest) {
		t.WantCode(what, Ask[*kmsg.AlterUserSCRAMCredentialsResponse](w, req, 0).Results[0].ErrorCode, want.Code)
	}
	alter("4,095 iterations", kerr.UnacceptableCredential, &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []upsert{set(1, 4095)}})
	alter("16,385 iterations", kerr.UnacceptableCredential, &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []upsert{set(1, 16385)}})
	alter("unknown mechanism", kerr.UnsupportedSaslMechanism, &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []upsert{set(9, 4096)}})
	alter("same credential twice", kerr.DuplicateResource, &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []upsert{set(1, 4096), set(1, 4096)}})
	alter("delete a missing credential", kerr.ResourceNotFound,
		&kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: u.User, Mechanism: 2}}})
	t.dialAs(u, t.brokers...) // none of this changed the password
}
