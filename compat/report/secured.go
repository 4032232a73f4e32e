package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"queenmq/cmd/queen/login"
	"queenmq/compat/testkit/certs"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

const securedACLs = 10_000

// startSecured runs a broker with TLS and login, and creates a user that is subject to ACLs.
func startSecured(ctx context.Context, l *lab) (t target, err error) {
	dir, err := os.MkdirTemp("", "queen-tls-")
	if err != nil {
		return t, err
	}
	l.onClose(func() error { return os.RemoveAll(dir) })
	cert, key, passwordFile, password := filepath.Join(dir, "cert"), filepath.Join(dir, "key"), filepath.Join(dir, "password"), rand.Text()
	clientTLS, err := certs.WriteLoopback(cert, key)
	if err != nil {
		return t, fmt.Errorf("create a certificate: %w", err)
	}
	if err := os.WriteFile(passwordFile, []byte(password), 0o600); err != nil {
		return t, err
	}
	t, err = l.startBroker(ctx, l.queen, "--kafka-addr=sasl_ssl://127.0.0.1:0", "--http-addr=https://127.0.0.1:0",
		"--tls-cert", cert, "--tls-key", key, "--admin-password-file", passwordFile)
	if err != nil {
		return t, err
	}
	t.login = &login.Config{TLS: clientTLS, User: "bench", Password: password}
	return t, grant(ctx, t)
}

// grant creates the user of t.login, with permissions on the benchmarks' topics and many others.
func grant(ctx context.Context, t target) error {
	admin, err := client.New(client.Config{URL: "https://" + t.http, TLS: t.login.TLS, User: "admin", Password: t.login.Password})
	if err != nil {
		return err
	}
	defer admin.Close()
	if err := admin.CreateUser(ctx, api.UserRequest{Name: t.login.User, Password: t.login.Password}); err != nil {
		return err
	}
	acls := make([]api.ACL, securedACLs)
	for i := range acls {
		acls[i] = api.ACL{
			ResourceType: "topic", PatternType: "prefixed", ResourceName: fmt.Sprint("other", i),
			Principal: "User:" + t.login.User, Host: "*", Operation: "all", Permission: "allow",
		}
	}
	acls[0].ResourceName = "bench"
	for some := range slices.Chunk(acls, 1000) {
		if _, err := admin.CreateACLs(ctx, some...); err != nil {
			return err
		}
	}
	return nil
}
