//go:build long && linux

package limits

import (
	"context"
	"net/http"
	"testing"

	"golang.org/x/sys/unix"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

func TestMain(m *testing.M) { harness.RunTests(m) }

// memoryCap is below the 1 GiB of a small container, to leave space for caches and other clients.
const memoryCap = 768 << 20

// cappedBroker starts a broker that crashes if it allocates more than memoryCap.
func cappedBroker(t *testing.T) *broker.Process {
	t.Helper()
	p := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t)})
	if err := unix.Prlimit(p.PID(), unix.RLIMIT_DATA, &unix.Rlimit{Cur: memoryCap, Max: memoryCap}, nil); err != nil {
		t.Fatal(err)
	}
	return p
}

const superuser = "a superuser"

// asEachUser calls send while clients are superusers, and again while they have no permissions.
func asEachUser(ctx context.Context, t *testing.T, p *broker.Process, send func(user string)) {
	t.Helper()
	send(superuser)
	// Without any ACL, HTTP would ask for a login before it reads a request.
	unrelated := map[string]any{"principal": "User:ANONYMOUS", "operation": "describe", "resourceType": "topic", "resourceName": "unrelated"}
	harness.Call(ctx, t, p, "POST", "/api/v1/acls", map[string]any{"acls": []any{unrelated}}, nil, http.StatusCreated)
	harness.Call(ctx, t, p, "POST", "/api/v1/users", map[string]any{"name": "admin", "password": "secret", "superuser": true}, nil, http.StatusCreated)
	send("a user without ACLs")
	_, peak := harness.ResidentMB(t, p.PID())
	t.Logf("peak resident memory: %d MB", peak)
}
