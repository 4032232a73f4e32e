//go:build long

package broker

import (
	"fmt"
	"strings"
	"testing"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

// declare returns the code of a declaration's error, or "applied".
func declare(t *testing.T, c *client.Client, queue, options string) string {
	_, err := c.Configure(t.Context(), api.ConfigureRequest{Queue: queue, Mode: "declare", Preset: "jobs", Options: []byte("{" + options + "}")})
	for _, code := range []string{"queue_exists", "queue_conflict", "forbidden"} {
		if client.HasCode(err, code) {
			return code
		}
	}
	check(t, err)
	return "applied"
}

func clientOf(t *testing.T, b *Broker, user, password string) *client.Client {
	c, err := client.New(client.Config{URL: b.HTTPURL(), User: user, Password: password})
	check(t, err)
	t.Cleanup(c.Close)
	return c
}

func TestADeclarationAppliesWhatHasChangedSinceTheLastOne(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	_, exec := openStore(t, cfg)
	u := userOf(t, start(t, cfg))
	c := clientOf(t, u.broker, "", "")
	step := func(queue, options, want string) {
		t.Helper()
		outcome := declare(t, c, queue, options)
		o := u.stored(queue).Options
		if got := fmt.Sprintf("%s: %q %d %d %d", outcome, o.MaxRate, o.RetryLimit, o.MaxDeliveries, o.RetentionMs); got != want {
			t.Errorf("%s with %s: %s, want %s", queue, options, got, want)
		}
	}
	step("mail", ``, `applied: "" 24 25 -1`)
	step("mail", `"maxRate":"10/h"`, `applied: "10/h" 24 25 -1`)
	u.configure("mail", "", "", `"maxRate":"1/h"`)
	step("mail", `"maxRate":"10/h"`, `queue_exists: "1/h" 24 25 -1`)
	step("mail", `"retryLimit":40`, `applied: "1/h" 40 41 -1`) // another program, and the preset's limit must not cancel it
	step("mail", `"maxRate":"10/h"`, `queue_exists: "1/h" 40 41 -1`)
	step("mail", `"maxRate":"20/h"`, `applied: "20/h" 40 41 -1`)

	// The first recorded declaration of an older queue may be unchanged, so it replaces only defaults and deletes nothing.
	u.configure("older", "", "jobs", `"retryLimit":3`)
	exec(`UPDATE queues SET declared = '{"*": "unknown"}' WHERE name = 'older'`)
	step("older", ``, `queue_exists: "" 3 25 -1`)
	step("older", `"maxRate":"10/h"`, `applied: "10/h" 3 25 -1`)
	step("older", `"retryLimit":5,"retentionSeconds":60`, `queue_exists: "10/h" 3 25 -1`) // of another program
	step("older", `"maxDeliveries":30`, `applied: "10/h" 3 30 -1`)                        // the preset's value is a default too
	step("older", `"retryLimit":6,"retentionSeconds":90`, `applied: "10/h" 6 30 90000`)
}

func TestADeclarationFailsIfItsUserMayNotApplyIt(t *testing.T) {
	t.Parallel()
	const password = "correct horse"
	cfg := testConfig(t)
	cfg.AdminPassword = password
	b := start(t, cfg)
	admin, worker := clientOf(t, b, "admin", password), clientOf(t, b, "worker", password)
	asAdmin := func(method, path, body string) {
		_, err := admin.Do(t.Context(), method, "/api/v1/"+path, []byte(body))
		check(t, err)
	}
	asAdmin("POST", "users", fmt.Sprintf(`{"name":"worker","password":%q}`, password))
	asAdmin("POST", "acls", `{"acls":[{"principal":"User:worker","permission":"allow","operation":"read","resourceType":"topic","resourceName":"*"}]}`)
	step := func(options, want string) {
		t.Helper()
		if got := declare(t, worker, "mail", options); got != want {
			t.Errorf("%s: %s, want %s", options, got, want)
		}
	}
	step(``, "forbidden")
	asAdmin("POST", "configure", `{"queue":"mail","preset":"jobs"}`)
	step(``, "queue_exists")
	step(`"maxRate":"10/h"`, "queue_conflict")
	asAdmin("POST", "configure", `{"queue":"mail","options":{"maxRate":"10/h"}}`)
	step(`"maxRate":"10/h"`, "queue_exists")
	asAdmin("POST", "configure", `{"queue":"mail","options":{"maxRate":"1/h"}}`)
	step(`"maxRate":"10/h"`, "queue_exists") // the program can restart after an operator's change

	// Nor can that user make the owner's unchanged declaration look new.
	declare(t, admin, "mail", `"retentionSeconds":60`)
	asAdmin("POST", "configure", `{"queue":"mail","options":{"retentionSeconds":0}}`)
	step(`"retentionSeconds":0`, "queue_exists")
	if got := declare(t, admin, "mail", `"retentionSeconds":60`); got != "queue_exists" {
		t.Errorf("the owner's restart: %s", got)
	}
}

func TestTheConfigurationFileChangesADeclaredTopic(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	log := captureLog(&cfg)
	step := func(settings map[string]any, want string) user {
		t.Helper()
		cfg.Topics = map[string]map[string]any{"events": settings}
		u := userOf(t, start(t, cfg))
		q := u.stored("events")
		if got := fmt.Sprint(q.Fixed, q.Options.RetentionMs, q.Options.LeaseSeconds, " ", q.Options.Configs["segment.ms"]); got != want {
			t.Errorf("%v: %s, want %s", settings, got, want)
		}
		return u
	}
	first := map[string]any{"retention.ms": "1h", "leaseTime": 5}
	step(first, "true 3600000 5 ").configure("events", "", "", `"leaseTime":7`)
	step(first, "true 3600000 7 ")
	step(map[string]any{"retention.ms": "2h", "leaseTime": 5, "segment.ms": "1m"}, "true 7200000 7 60000")
	step(map[string]any{"cleanup.policy": "compact"}, "true 7200000 7 60000")
	step(map[string]any{"dedupSource": "key", "dedupWindowSeconds": 60}, "true 7200000 7 60000") // the conflict does not stop the broker
	if want := "queen queue set events leaseTime=5s"; !strings.Contains(log.String(), want) {
		t.Errorf("the log lacks %q: %s", want, log)
	}
}
