//go:build long

package access_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/store/storetest"
)

// plainRights is the manual's rule for users and ACLs, without an index.
type plainRights struct {
	stored, disabled, removed map[string]bool
	acls                      []access.ACL
}

// mayRead decides for a token with the role staff.
func (m *plainRights) mayRead(user, topic string) bool {
	found := map[access.Permission]bool{}
	for _, a := range m.acls {
		covers := a.Name == topic || a.Pattern == access.Prefixed && strings.HasPrefix(topic, a.Name)
		if covers && slices.Contains([]string{"User:" + user, "User:*", "Role:staff"}, a.Principal) {
			found[a.Permission] = true
		}
	}
	return !m.disabled[user] && !m.removed[user] && found[access.Allow] && !found[access.Deny]
}

func TestRemovingAUserOrAnAllowNeverAddsARight(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), storetest.Isolated(t)
	s, other := accesstest.Open(t, access.Config{DB: db}), accesstest.Open(t, access.Config{DB: db})
	pool, topics := storetest.Pool(t, db), []string{"hr.salaries", "hr.rota"}
	users := []string{"ann", "bob"}
	rights := func(image *access.Image) (held []string) {
		for _, user := range users {
			for _, topic := range topics {
				if image.Allowed(image.Impersonate(user, []string{"staff"}, host), access.Read, access.Topic(topic)) {
					held = append(held, user+" "+topic)
				}
			}
		}
		return held
	}
	rapid.Check(t, func(t *rapid.T) {
		_, err := pool.Exec(ctx, `DELETE FROM acls; DELETE FROM access_disabled; DELETE FROM access_users WHERE name <> 'ANONYMOUS';
			UPDATE access_state SET version = gen_random_uuid()`)
		if err := errors.Join(err, s.CreateACLs(ctx, nil, nil)); err != nil { // a change first reads the tables
			t.Fatal(err)
		}
		m := plainRights{stored: map[string]bool{}, disabled: map[string]bool{}, removed: map[string]bool{}}
		for range 10 {
			before, user := rights(s.Image()), rapid.SampledFrom(users).Draw(t, "user")
			step := rapid.SampledFrom(strings.Fields("add add remove remove disable enable allow allow deny revoke")).Draw(t, "step")
			accepted := true
			switch step {
			case "add":
				err, accepted = s.CreateUser(ctx, nil, user, "secret", false), !m.stored[user] && !m.disabled[user]
				if accepted {
					m.stored[user], m.removed[user] = true, false
				}
			case "remove":
				err, accepted = s.DeleteUser(ctx, nil, user), m.stored[user]
				if accepted {
					m.stored[user], m.disabled[user], m.removed[user] = false, false, true
					m.acls = slices.DeleteFunc(m.acls, func(a access.ACL) bool { return a.Principal == "User:"+user })
				}
			case "disable":
				err, m.disabled[user] = s.SetDisabled(ctx, nil, user, true), !m.removed[user]
			case "enable":
				err, accepted = s.SetDisabled(ctx, nil, user, false), !m.removed[user]
				m.disabled[user] = false
			default:
				a := accesstest.Allow(user, access.Read, access.Topic(rapid.SampledFrom(append(topics, "hr.")).Draw(t, "topic")))
				if a.Name == "hr." {
					a.Pattern = access.Prefixed
				}
				if step == "deny" {
					a.Permission = access.Deny
				} else {
					a.Principal = rapid.SampledFrom([]string{a.Principal, "User:*", "Role:staff"}).Draw(t, "principal")
				}
				m.acls = slices.DeleteFunc(m.acls, func(b access.ACL) bool { return a == b })
				if step == "revoke" {
					_, err = s.DeleteACLs(ctx, nil, []access.Filter{a.Filter()})
				} else {
					err, m.acls = s.CreateACLs(ctx, nil, []access.ACL{a}), append(m.acls, a)
				}
			}
			if accepted != (err == nil) {
				t.Fatalf("%s %s: %v", step, user, err)
			}
			var want, listed []string
			for _, user := range users {
				for _, topic := range topics {
					if m.mayRead(user, topic) {
						want = append(want, user+" "+topic)
					}
				}
				if m.disabled[user] {
					listed = append(listed, user)
				}
			}
			after := rights(s.Image())
			if got, want := fmt.Sprint(after, s.Image().DisabledUsers()), fmt.Sprint(want, listed); got != want {
				t.Fatalf("after %s %s, the rights and disabled names are %s, want %s", step, user, got, want)
			}
			gained := slices.DeleteFunc(after, func(right string) bool { return slices.Contains(before, right) })
			if (step == "remove" || step == "revoke") && len(gained) > 0 {
				t.Fatalf("%s has added %v", step, gained)
			}
		}
		if err := other.CreateACLs(ctx, nil, nil); err != nil {
			t.Fatal(err)
		}
		describe := func(image *access.Image) string { return fmt.Sprint(rights(image), image.DisabledUsers()) }
		if got, want := describe(other.Image()), describe(s.Image()); got != want {
			t.Fatalf("another broker has read %s, want %s", got, want)
		}
	})
}
