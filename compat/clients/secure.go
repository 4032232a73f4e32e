package clients

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/login"
	"queenmq/compat/broker"
	"queenmq/compat/testkit/certs"
)

// SecureClients lists the programs that log in to a [SecureBroker]. They read these variables:
//
//	LOGIN_CA               file with the broker's certificate
//	LOGIN_PASSWORD         password of "app", who may use the topics and groups login-*
//	LOGIN_TOKEN            a JWT for "app"
//	LOGIN_TOKEN_KEY        the HS256 key that signs it
//	LOGIN_ADMIN_PASSWORD   password of the superuser "admin"
func SecureClients() []Client {
	return []Client{
		{Name: "sasl-kcat", prepare: script("kcat/login.sh")},
		{Name: "sasl-go", prepare: golang("go-login")},
		{Name: "sasl-kafkajs", prepare: nodeScript("kafkajs", "login.js")},
		{Name: "sasl-java", prepare: java("java", "Login")},
		{Name: "sasl-tools", prepare: withJars("tools")},
	}
}

// SecureBroker is a broker with one SASL_SSL listener.
type SecureBroker struct {
	*broker.Process
	// Admin logs in as the superuser.
	Admin *login.Config
	env   []string
	// password and token log in as "app".
	password, token string
}

// StartSecure starts a broker with a new certificate, token key and users. It writes the
// key files to dir.
func StartSecure(ctx context.Context, cfg broker.Config, dir string) (*SecureBroker, error) {
	cert, key, jwks := filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"), filepath.Join(dir, "jwks.json")
	clientTLS, err := certs.WriteLoopback(cert, key)
	if err != nil {
		return nil, err
	}
	password, tokenKey := rand.Text(), rand.Text()+rand.Text()
	token, err := issueToken(jwks, []byte(tokenKey))
	if err != nil {
		return nil, err
	}
	b := &SecureBroker{Admin: &login.Config{User: "admin", Password: rand.Text(), TLS: clientTLS}, password: password, token: token}
	b.env = []string{
		"LOGIN_CA=" + cert, "LOGIN_PASSWORD=" + password, "LOGIN_TOKEN=" + token, "LOGIN_TOKEN_KEY=" + tokenKey,
		"LOGIN_ADMIN_PASSWORD=" + b.Admin.Password,
	}
	cfg.Env = append(cfg.Env, "QUEEN_ADMIN_PASSWORD="+b.Admin.Password)
	cfg.Args = append(cfg.Args, "--kafka-addr=sasl_ssl://127.0.0.1:0", "--tls-cert", cert, "--tls-key", key,
		"--jwt-keys", jwks, "--jwt-issuer=test", "--jwt-audience=queen")
	b.Process, err = broker.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if err := b.addUser(ctx, password); err != nil {
		return nil, errors.Join(err, b.Stop(30*time.Second))
	}
	return b, nil
}

// issueToken writes key to a JWKS file and returns a token signed with it.
func issueToken(jwks string, key []byte) (string, error) {
	set := fmt.Appendf(nil, `{"keys":[{"kty":"oct","kid":"test","alg":"HS256","k":%q}]}`, base64.RawURLEncoding.EncodeToString(key))
	if err := os.WriteFile(jwks, set, 0o600); err != nil {
		return "", err
	}
	token := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"sub": "app", "iss": "test", "aud": "queen", "exp": time.Now().Add(time.Hour).Unix()})
	token.Header["kid"] = "test"
	return token.SignedString(key)
}

func (b *SecureBroker) addUser(ctx context.Context, password string) error {
	admin, err := kadm.NewOptClient(b.Admin.KafkaOptions(kgo.SeedBrokers(b.Kafka))...)
	if err != nil {
		return err
	}
	defer admin.Close()
	for _, m := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		altered, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "app", Mechanism: m, Iterations: 4096, Password: password}})
		if err := errors.Join(err, altered.Error()); err != nil {
			return err
		}
	}
	created, err := admin.CreateACLs(ctx, kadm.NewACLs().Allow("User:app").Topics("login-").Groups("login-").
		ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpAll))
	for _, c := range created {
		err = errors.Join(err, c.Err)
	}
	return err
}

// WithCredentials returns c with this broker's credentials in its environment.
func (b *SecureBroker) WithCredentials(c Client) Client {
	prepare := c.prepare
	c.prepare = func(ctx context.Context, k kit) ([]string, []string, error) {
		argv, env, err := prepare(ctx, k)
		return argv, append(env, b.env...), err
	}
	return c
}
