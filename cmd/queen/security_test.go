//go:build release

package main

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"queenmq/cmd/queen/internal/command"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/access/accesstest"
)

func TestBadSecurityFlagsNameTheFix(t *testing.T) {
	t.Parallel()
	cert, dir := accesstest.NewCA(t).Issue(t, "broker"), filepath.Join(openTempDir(t), "q")
	files := strings.NewReplacer("PAIR", "--tls-cert="+cert.CertFile+" --tls-key="+cert.KeyFile, "CERT", cert.CertFile, "KEY", cert.KeyFile)
	for flags, want := range map[string]string{
		"--kafka-addr=0.0.0.0:0":              "sasl_plaintext://0.0.0.0:0 has login",
		"--http-addr=https://127.0.0.1:0":     "needs --tls-cert",
		"--kafka-addr=ssl://127.0.0.1:0 PAIR": "needs --tls-client-ca",
		"PAIR":                                "no listener uses TLS",
		"--tls-cert=CERT":                     "must be set together",
		"--tls-key=KEY":                       "must be set together",
		"--tls-user=dn":                       "without --tls-client-ca",
		"--jwt-keys=CERT":                     "requires --jwt-issuer",
		"--jwt-issuer=i":                      "without --jwt-keys",
		"--admin-password-file=KEY.absent":    "--admin-password-file",

		"--jwt-keys=CERT --jwt-issuer=i --jwt-audience=a":                          "not a JWKS",
		"--http-addr=https://127.0.0.1:0 --tls-cert=KEY --tls-key=CERT":            "a certificate and its key in PEM",
		"--http-addr=https://127.0.0.1:0 PAIR --tls-client-ca=KEY":                 "no PEM certificate",
		"--kafka-addr=sasl_plaintext://127.0.0.1:0 --http-addr=http://127.0.0.1:0": "set QUEEN_ADMIN_PASSWORD",
	} {
		s := launch(t, dir, strings.Fields(files.Replace(flags))...)
		if ready := s.ReadyLine(); ready != "" {
			t.Fatalf("%s: %s", flags, ready)
		}
		code := s.Wait()
		if code == 0 || !strings.Contains(s.Stderr.String(), want) {
			t.Errorf("%s: exit code %d, stderr %q; want %q", flags, code, s.Stderr, want)
		}
		if want == "must be set together" && code != 2 {
			t.Errorf("%s: exit code %d, want 2", flags, code)
		}
	}
}

func TestAKeystoreNeedsNoKeyFlag(t *testing.T) {
	t.Parallel()
	password := filepath.Join(t.TempDir(), "password")
	keystore, err := filepath.Abs("../../queen/parse/tlsfile/testdata/keystore-openssl.p12")
	if err := errors.Join(err, os.WriteFile(password, []byte("secret\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	c := &serveCommand{}
	c.TLSCert = keystore
	if c.checkKeystore() == nil {
		t.Error("the keystore opened without its password")
	}
	c.KeystorePasswordFile = password
	if err := c.checkKeystore(); err != nil {
		t.Error(err)
	}
}

func TestSecuredBrokerIsManagedFromTheCommandLine(t *testing.T) {
	t.Parallel()
	secretFile := func(content string) string {
		path := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(path, []byte(content+"\r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	ca, issuer, adminFile := accesstest.NewCA(t), accesstest.NewIssuer(t), secretFile("admin-secret")
	cert := ca.Issue(t, "service")
	s := serve(t, openTempDir(t), "--log-level=debug", "--admin-password-file", adminFile, "--metrics-addr=127.0.0.1:0",
		"--kafka-addr=sasl_ssl://127.0.0.1:0", "--http-addr=https://127.0.0.1:0,ssl://127.0.0.1:0",
		"--tls-cert", cert.CertFile, "--tls-key", cert.KeyFile, "--tls-client-ca", ca.CertFile, "--tls-user=dn",
		"--jwt-keys", issuer.Config.Keys, "--jwt-issuer", issuer.Config.Issuer, "--jwt-audience", issuer.Config.Audience, "--jwt-roles=realm.roles")
	poll.Until(t, "the log", func() bool { return strings.Contains(s.Stderr.String(), "msg=ready") }) // stderr is a separate pipe
	address := func(listener string) string {
		return regexp.MustCompile(listener + ` address=(\S+)`).FindStringSubmatch(s.Stderr.String())[1]
	}
	expect := func(flags []string, line string, wantCode int, want string) string {
		t.Helper()
		code, out, log := runQueenWithStdin("typed-secret\n", slices.Concat(strings.Fields(line), flags)...)
		if code != wantCode || !strings.Contains(out+log, want) {
			t.Fatalf("queen %s: code %d, %s%s; want code %d and %q", line, code, out, log, wantCode, want)
		}
		return out
	}
	as := func(flags ...string) []string {
		return append([]string{"--url=https://" + address("HTTPS"), "--ca", ca.CertFile}, flags...)
	}
	const failed = command.ExitFailed
	admin := as("--user=admin", "--password-file", adminFile)
	expect(nil, "user list --url=https://"+address("HTTPS"), failed, "set --ca")
	expect(nil, "user list --url=http://"+address("metrics"), failed, "serves only /metrics")
	expect(as(), "user list", failed, "QUEEN_USER")

	var created struct{ Password string }
	if err := json.Unmarshal([]byte(expect(admin, "user add ann", 0, "password")), &created); err != nil {
		t.Fatal(err)
	}
	ann := as("--user=ann", "--password-file", secretFile(created.Password))
	expect(ann, "push orders 1", failed, `User:ann needs the write permission on topic "orders"`)
	expect(admin, "acl allow ann produce or*", 0, "prefixed")
	expect(ann, "push orders 1", 0, "queued")
	for principal, wantWarning := range map[string]bool{"anne": true, "User:ann": false, "*": false, "Role:new": false, "ANONYMOUS": false} {
		code, out, log := runQueen(append([]string{"acl", "allow", principal, "read", "news"}, admin...)...)
		if code != 0 || !json.Valid([]byte(out)) || strings.Contains(log, "does not exist") != wantWarning {
			t.Errorf("acl allow %s: code %d, stdout %q, stderr %q; want a warning: %t", principal, code, out, log, wantWarning)
		}
	}
	expect(admin, "acl deny * write orders --host=127.0.0.1", 0, "deny")
	expect(ann, "push orders 1", failed, "not authorized")
	expect(admin, "acl check ann write orders --host=127.0.0.1 -o table", failed, "deny User:*")
	if _, out, log := runQueen(append([]string{"acl", "list", "ann"}, admin...)...); strings.Contains(out, "User:*") || !strings.Contains(log, "also applies: deny User:*") {
		t.Errorf("acl list ann: stdout %q, stderr %q", out, log)
	}
	expect(admin, "acl remove * write orders --host=127.0.0.1", command.ExitNotFound, "--deny")
	expect(admin, "acl remove * write orders --host=127.0.0.1 --deny", 0, "deny")
	expect(admin, "acl list ann --resource=orders -o table", 0, "topic:or*")
	expect(admin, "acl allow cy read-only hr", 0, "deny")
	expect(admin, "acl remove cy read-only hr", 0, "allow")
	expect(admin, "acl remove cy read-only hr --deny", 0, "__QUEUE_MODE__:hr")
	expect(admin, "user password ann --new-password-file=-", 0, `{"name":"ann"}`)
	expect(ann, "push orders 1", failed, "authentication failed")
	expect(admin, "user set admin --no-superuser", failed, "last superuser")
	expect(admin, "user set ann --superuser", 0, "success")
	expect(as("--user=ann", "--password-file", secretFile("typed-secret")), "user remove ann", 0, "success")

	token := issuer.Token(t, "bob", map[string]any{"realm": map[string]any{"roles": []string{"ops"}}})
	expect(admin, "acl allow Role:ops view", 0, "cluster")
	expect(as("--token-file", secretFile(token)), "user list -o table", 0, "SCRAM-SHA-256,SCRAM-SHA-512")
	expect(admin, "acl allow CN=service,O=test consume orders", 0, "read")
	expect(as("--url=https://"+address("name=SSL"), "--client-cert", cert.CertFile, "--client-key", cert.KeyFile), "pop orders", 0, `"data":1`)

	if code := s.end(t, syscall.SIGTERM); code != 0 || !strings.Contains(s.Stderr.String(), `msg="user created" audit=true by=User:admin`) {
		t.Errorf("exit code %d; want 0 and an audit line:\n%s", code, s.Stderr)
	}
	for _, secret := range []string{"admin-secret", "typed-secret", created.Password, token} {
		if strings.Contains(s.Stderr.String(), secret) {
			t.Errorf("the log contains %q", secret)
		}
	}
}

func TestSecretsGivenAsPathsAreNotPrinted(t *testing.T) {
	t.Parallel()
	cert := accesstest.NewCA(t).Issue(t, "broker")
	serve := "serve --database-url=postgres://127.0.0.1:1/none --kafka-addr=127.0.0.1:0 --http-addr=https://127.0.0.1:0 --tls-cert=" + cert.CertFile
	withKey, client := serve+" --tls-key="+cert.KeyFile, "user list --url=127.0.0.1:1"
	for _, command := range []string{
		serve + " --tls-key", withKey + " --tls-client-ca", withKey + " --admin-password-file", withKey + " --jwt-issuer=i --jwt-audience=a --jwt-keys",
		serve + " --config", client + " --token-file", client + " --user=u --password-file", client + " --ca", client + " --client-cert",
		client + " --client-cert=" + cert.CertFile + " --client-key", "user add u --url=127.0.0.1:1 --new-password-file",
		client + " --ca=../../queen/parse/tlsfile/testdata/truststore-keytool.p12 --truststore-password-file",
	} {
		for _, secret := range []string{"s3cret", "-----BEGIN PRIVATE KEY-----\ns3cret", `{"keys":[{"k":"s3cret"}]}`} {
			joined := strings.Fields(command)
			joined[len(joined)-1] += "=" + secret
			for _, args := range [][]string{joined, append(strings.Fields(command), secret)} {
				var out strings.Builder
				if code := run(t.Context(), args, nil, &out, &out); code == 0 || strings.Contains(out.String(), "s3cret") || !strings.Contains(out.String(), "rather than a path") {
					t.Errorf("%q: exit code %d, %s", args, code, &out)
				}
			}
		}
	}
}
