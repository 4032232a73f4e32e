//go:build release

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"queenmq/compat/testkit/logs"
	"queenmq/queen/access/accesstest"
)

func TestMirrorBetweenSecuredClusters(t *testing.T) {
	t.Parallel()
	ca, issuer, password := accesstest.NewCA(t), accesstest.NewIssuer(t), writeTemp(t, "admin-s3cret")
	cert := ca.Issue(t, "broker")
	secured := func(args ...string) (s cliSession, log *logs.Buffer, stop func()) {
		b := serve(t, openTempDir(t), append(args, "--admin-password-file", password, "--http-addr=https://127.0.0.1:0", "--tls-cert", cert.CertFile, "--tls-key", cert.KeyFile)...)
		ready := readyPattern.FindStringSubmatch(b.ready)
		return cliSession{t, ready[1], "https://" + ready[2]}, b.Stderr, func() { b.end(t, os.Interrupt) }
	}
	source, sourceLog, stop := secured("--kafka-addr=sasl_ssl://127.0.0.1:0,ssl://127.0.0.1:0", "--tls-client-ca", ca.CertFile,
		"--jwt-keys", issuer.Config.Keys, "--jwt-issuer", issuer.Config.Issuer, "--jwt-audience", issuer.Config.Audience)
	defer stop()
	target, _, stop := secured("--kafka-addr=sasl_ssl://127.0.0.1:0")
	defer stop()
	source.until("msg=ready", sourceLog.String)
	mutual := regexp.MustCompile(`name=SSL address=(\S+)`).FindStringSubmatch(sourceLog.String())[1]

	admin := " --ca " + ca.CertFile + " --user admin --password-file " + password
	for _, line := range []string{
		"produce open a b", "produce unread a", "produce hidden a", "group seek readers open --to-end", "group seek secret open --to-end",
		"user add ann --new-password-file " + writeTemp(t, `ann"s3cret`), "acl allow ann read,describe-configs open",
		"acl allow ann describe,describe-configs unread", "acl allow ann describe group:readers", "quota set --for-user ann producer_byte_rate=1000000",
	} {
		source.ok(line+admin, "")
	}
	token := issuer.Token(t, "ann", nil)
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id, secret, _ := r.BasicAuth(); id != "app" || secret != "app-s3cret" || r.FormValue("grant_type") != "client_credentials" || r.FormValue("scope") != "kafka" {
			http.Error(w, `{"error":"invalid_client","error_description":"`+secret+`"}`, http.StatusUnauthorized)
			return
		}
		fmt.Fprintf(w, `{"access_token":%q,"expires_in":300}`, token)
	}))
	defer endpoint.Close()

	mirror := func(line, properties string, wantCode int, pattern string) {
		t.Helper()
		code, out, log := runQueen(target.args("mirror " + line + " -o table --from-config " + writeTemp(t, properties) + admin)...)
		out += log
		if code != wantCode || !regexp.MustCompile("(?s)"+pattern).MatchString(out) || strings.Contains(out, "s3cret") || strings.Contains(out, token) {
			t.Errorf("queen mirror %s with\n%s\ncode %d, %s\nwant code %d, %q and no secret", line, properties, code, out, wantCode, pattern)
		}
	}
	untrusting := "bootstrap.servers=" + source.kafka + "\nsecurity.protocol=SASL_SSL\n"
	base := untrusting + "ssl.ca.location=" + ca.CertFile + "\n"
	const annLogin = "sasl.mechanisms=PLAIN\nsasl.username=ann\nsasl.password=ann\"s3cret\n"
	oauth := base + "sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url="
	credentials := oauth + endpoint.URL + "\nsasl.jaas.config=OAuthBearerLoginModule required clientId=app scope=kafka clientSecret="
	annCert := ca.Issue(t, "ann")
	for _, properties := range []string{
		base + annLogin,
		base + "sasl.mechanism=SCRAM-SHA-256\nsasl.username=ann\nsasl.password=ann\"s3cret\n",
		base + "sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=a.ScramLoginModule required \\\r\n  username='ann' \\\r\n  password=\"ann\\\\\"s3cret\";",
		oauth + "file://" + writeTemp(t, token+"\n"),
		credentials + `"app-s3cret";`,
		fmt.Sprintf("bootstrap.servers=%s\nsecurity.protocol=ssl\nssl.ca.location=%s\nssl.certificate.location=%s\nssl.key.location=%s", mutual, ca.CertFile, annCert.CertFile, annCert.KeyFile),
	} {
		mirror("run --once --topics open", properties, 0, `open +mirrored .*readers +consumer +copied`)
	}
	mirror("verify --topics open", base+annLogin, 0, `open +equal +2 `)

	mirror("run", untrusting+annLogin, 1, "certificate.*ssl.truststore.location")
	mirror("run", base+strings.Replace(annLogin, "ann\"", "wrong", 1), 1, "check the user and password")
	mirror("run", credentials+`"wrong-s3cret";`, 1, "status 401 and invalid_client")
	for _, status := range []int{http.StatusFound, http.StatusTemporaryRedirect} {
		moved := httptest.NewServer(http.RedirectHandler(endpoint.URL, status)) // another port gets no secret
		t.Cleanup(moved.Close)
		mirror("check", strings.Replace(credentials, endpoint.URL, moved.URL, 1)+`"app-s3cret";`, 1, "redirects to "+endpoint.URL)
	}
	mirror("run", "bootstrap.servers="+source.kafka, 1, "needs TLS or a login")

	for _, line := range []string{"check", "run --once"} {
		mirror(line, base+annLogin, 1, `unread +stopped [^\n]*denies Read.*only some topics.*only some groups`)
	}
	mirror("promote --quiet-period 0s --topics open,hidden --groups secret", base+annLogin, 1,
		`hidden +stopped [^\n]*denies Describe.*open +refused [^\n]*not all groups.*secret +consumer +failed`)
	mirror("run --once --acls", base+annLogin, 1, "read the source's ACLs")

	superuser := base + "sasl.mechanism=PLAIN\nsasl.username=admin\nsasl.password=admin-s3cret"
	mirror("check", superuser, 0, `ACLs: 5, quotas: 1\..*queen user add: ann\n`)
	mirror("run --once --acls", superuser, 0, `hidden +mirrored `)
	target.ok("acl list ann -o table"+admin, "topic:unread")
	target.ok("quota list"+admin, `"user":"ann".*"producer_byte_rate":1000000`)
}
