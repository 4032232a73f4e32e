package compat

import (
	"os"
	"slices"
	"testing"
)

// expectedSkips lists the cases that the shared broker may skip. They need a SASL listener, which
// it does not have.
var expectedSkips = []string{
	"acls/cluster-requests-are-31",
	"acls/denied-topic-is-hidden",
	"acls/group-and-topic-are-both-checked",
	"acls/offsets-topic-needs-read",
	"acls/move-to-a-log-dir-needs-alter",
	"acls/prefix-allows-and-deny-wins",
	"delegation-tokens/another-owner-needs-create-tokens",
	"sasl/request-before-login-closes",
	"sasl/scram-credentials-are-validated",
	"sasl/unknown-mechanism-is-33",
	"sasl/wrong-password-is-58-and-closes",
}

// reportSkip fails the test if Queen skipped a case that it should run, for example because an API
// is no longer advertised. A broker in COMPAT_SEEDS may skip any case.
func reportSkip(t *testing.T, r Result) {
	t.Helper()
	if os.Getenv("COMPAT_SEEDS") == "" && !slices.Contains(expectedSkips, r.Name) {
		t.Errorf("skipped, but not listed in expectedSkips: %s", r.Detail)
		return
	}
	t.Logf("not offered: %s", r.Detail)
}
