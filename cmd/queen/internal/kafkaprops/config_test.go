package kafkaprops

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"queenmq/cmd/queen/internal/kafkaread"
)

func load(t *testing.T, text string) (kafkaread.Config, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Load("--from-config", path)
}

const (
	plainLogin = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
	plainJAAS  = plainLogin + "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
	oauthLogin = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"
)

func TestLoginsAreReadAsKafkaClientsReadThem(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		plainJAAS + `username="ann" password="p" user_ann="p" user_zoë="q" "user_a@b"="r" tokenauth=false;`: "|ann|p",
		plainJAAS + `username="ann" password="p=#;: w";`:                                                    "|ann|p=#;: w",
		plainJAAS + "\\\n\t username='ann' \\ \r\n  password=plain-word ;  \r\n":                            "|ann|plain-word",
		plainJAAS + `username\="\u00e4😀" password\="a\\"b\\\\c";`:                                           `|ä😀|a"b\c`,
		plainJAAS + "username=\"\xe4\" password=\"x\";":                                                     "|ä|x",
		plainLogin + "sasl.username=ann\nsasl.password=a\\nb\\\ngroup.id=g":                                 `|ann|a\nb\`,
		plainLogin + "sasl.username=old\n# a comment \\\nsasl.username = ann \n! x\nsasl.password=\"#ä\"\n": `|ann|"#ä"`,
		"\ufeffsecurity.protocol : sasl_plaintext\rsasl.mechanisms plain\rsasl.username=a\rsasl.password=b": "|a|b",
		plainJAAS + "username=a password=b;\nssl.endpoint.identification.algorithm=https\nsasl.kerberos.service.name=kafka\n" +
			"schema.registry.ssl.truststore.location=C:\\certs\nsasl.login.refresh.buffer.seconds=1": "|a|b",
		oauthLogin + "sasl.oauthbearer.token=t\nsasl.oauthbearer.extensions=cluster=c1":                          "n,,|auth=Bearer t|cluster=c1||",
		oauthLogin + `sasl.jaas.config=OAuthBearerLoginModule required oauth.access.token=t extension_pool="p";`: "n,,|auth=Bearer t|pool=p||",
	} {
		cfg, err := load(t, text)
		if err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}
		_, first, err := cfg.SASL.Authenticate(t.Context(), "")
		if got := strings.NewReplacer("\x00", "|", "\x01", "|").Replace(string(first)); err != nil || got != want || cfg.TLS != nil {
			t.Errorf("%q: sends %q, %v; want %q without TLS", text, got, err, want)
		}
	}
}

func TestBootstrapServers(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"bootstrap.servers=a:1,[::1]:2", "metadata.broker.list= a:1 , \\\n [::1]:2,", "security.protocol=SSL\nbootstrap.servers=SSL://a\\:1,[::1]:2",
	} {
		if cfg, err := load(t, text); err != nil || !slices.Equal(cfg.Seeds, []string{"a:1", "[::1]:2"}) {
			t.Errorf("%q: got %q, %v", text, cfg.Seeds, err)
		}
	}
}

func TestSettingsThatCannotBeHonoredAreErrorsWithoutSecrets(t *testing.T) {
	t.Parallel()
	const tls = "security.protocol=SSL\n"
	for text, want := range map[string]string{
		"# nothing":            "neither bootstrap.servers",
		"":                     "is empty",
		"a\x00=\x00b\x00":      "save it as UTF-8",
		plainLogin + "=s3cret": "line 3 has no name",
		plainJAAS + `username=a password="s3cret\ud83d\ude00";`:                     "write the character itself",
		`{"sasl.password": "s3cret"}`:                                               "NAME=VALUE",
		"bootstrap.servers=SASL_SSL://a:1":                                          "must match security.protocol",
		"bootstrap.servers=a:1 # s3cret":                                            "HOST:PORT",
		"security.protocol=TLS":                                                     "security.protocol must be",
		"bootstrap.servers=a:1\nsasl.password=s3cret":                               "sasl.password has no effect without security.protocol",
		"consumer.security.protocol=SSL":                                            "has a prefix",
		"security.protocol=SASL_SSL":                                                "Kerberos",
		plainLogin:                                                                  "needs username and password",
		plainLogin + "sasl.password=${file:/s3cret:p}":                              "config providers",
		plainLogin + "sasl.jaas.config=Krb5LoginModule required keyTab=\"s3cret\";": "must name Kafka's",
		plainJAAS + "username=a\npassword=\"s3cret\";":                              "end each line but the last with a backslash",
		"a=b\n=s3cret":                                                              "line 2 has no name before its value",
		plainJAAS + "username=a password=“s3cret”;":                                 "straight quotes",
		plainJAAS + `username=a password="\users3cret";`:                            `line 3 has \u without four hexadecimal digits`,
		oauthLogin + "sasl.oauthbearer.token=t\nsasl.jaas.config=OAuthBearerLoginModule required role=s3cret;": `option "role"`,
		plainJAAS + "username=a password=b;\nsasl.client.callback.handler.class=X":                             "sasl.client.callback.handler.class is not supported",
		oauthLogin: "token endpoint",
		oauthLogin + "sasl.login.callback.handler.class=com.example.Handler":         "not supported",
		oauthLogin + "sasl.oauthbearer.token.endpoint.url=https://u:s3cret@h/token":  "needs clientId",
		oauthLogin + "sasl.oauthbearer.token.endpoint.url=file:///no/such/token.jwt": "no such file",
		tls + "ssl.crl.location=/crl":                          "ssl.crl.location is not supported",
		tls + "ssl.key.location=/key.pem":                      "does not fit",
		tls + "ssl.enabled.protocols=TLSv1.1":                  "must include TLSv1.2",
		tls + "ssl.cipher.suites=HIGH:!aNULL":                  "no supported suite",
		tls + "ssl.keystore.type=PKCS11":                       "JKS, PKCS12 or PEM",
		tls + "ssl.endpoint.identification.algorithm=ldaps":    "must be https",
		tls + "ssl.ca.location=s3cret":                         "not shown",
		tls + "ssl.certificate.pem=s3cret\nssl.key.pem=s3cret": "in PEM",

		tls + "ssl.truststore.password=s3cret\nssl.truststore.location=" + stores + "truststore.jks":   "another password",
		tls + "ssl.truststore.password=s3cret€\nssl.truststore.location=" + stores + "truststore.jks":  "keytool -storepasswd",
		tls + "ssl.keystore.password=secret\nssl.keystore.location=" + stores + "keystore.jks":         "set ssl.key.password",
		tls + "ssl.keystore.password=secret\nssl.keystore.location=" + stores + "truststore.jks":       "no private key",
		tls + "ssl.keystore.password=s3cret\nssl.keystore.location=" + stores + "keystore-keytool.p12": "set ssl.keystore.password",
	} {
		if _, err := load(t, text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%q: got %v, want %q and no secret", text, err, want)
		}
	}
}
