// Package accesstest gives tests an access service ([Open]), a certificate authority
// ([NewCA]) and a token issuer ([NewIssuer]).
//
// It is for Queen's own packages, and may change in any release.
package accesstest

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"
	"time"

	"queenmq/queen/access"
)

// Open returns a service that is closed with the test. By default it hardly delays failed logins.
func Open(t testing.TB, cfg access.Config) *access.Service {
	t.Helper()
	cfg.FailureDelay = cmp.Or(cfg.FailureDelay, time.Microsecond)
	service, err := access.Open(t.Context(), cfg)
	must(t, err)
	t.Cleanup(service.Close)
	return service
}

// Allow returns the ACL that allows a user one operation on one resource, from any host.
func Allow(user string, op access.Operation, resource access.Resource) access.ACL {
	return access.ACL{
		Kind: resource.Kind, Pattern: access.Literal, Name: resource.Name,
		Principal: "User:" + user, Host: access.Wildcard, Operation: op, Permission: access.Allow,
	}
}

func writeFile(t testing.TB, name string, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	must(t, os.WriteFile(path, content, 0o600))
	return path
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
