//go:build clients

package clients

import (
	"encoding/base64"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"queenmq/compat/broker"
)

// The user is not a superuser, so every request of the SDK goes through the ACLs.
func TestPythonSDKWorksWithABearerToken(t *testing.T) {
	p := broker.Temporary(t)
	for _, line := range []string{"user add sdk --new-password-file=-", "acl allow sdk admin", "user add admin --superuser"} {
		cmd := exec.CommandContext(t.Context(), "go", strings.Fields("run queenmq/cmd/queen "+line+" --url=http://"+p.HTTP)...)
		cmd.Stdin = strings.NewReader("secret")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("queen %s: %v\n%s", line, err, out)
		}
	}
	t.Setenv("SDK_BEARER_TOKEN", base64.StdEncoding.EncodeToString([]byte("sdk:secret")))
	sdk := Clients()[slices.IndexFunc(Clients(), func(c Client) bool { return c.HTTP })]
	if r := Run(t.Context(), sdk, p.HTTP, t.Output()); r.Failed() {
		t.Errorf("%v, steps %+v", r.Err, r.Steps)
	}
}
