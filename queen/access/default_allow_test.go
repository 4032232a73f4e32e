package access

import (
	"strings"
	"testing"

	"queenmq/store"
)

func TestAllowIfNoACLOpensOnlyResourcesWithoutACLs(t *testing.T) {
	t.Parallel()
	var rows store.AccessRows
	for name, pattern := range map[string]Pattern{"orders": Literal, "pay": Prefixed} {
		acl := ACL{Kind: Topic(name).Kind, Pattern: pattern, Name: name, Principal: "User:bob", Host: Wildcard, Operation: Write, Permission: Allow}
		rows.ACLs = append(rows.ACLs, acl.row())
	}
	ann := &Identity{User: "ann", Proof: ProofToken}
	for _, on := range []bool{false, true} {
		image := (&Service{cfg: Config{AllowIfNoACL: on}}).imageOf(rows)
		for resource, want := range map[Resource]bool{Topic("orders"): false, Topic("payments"): false, Topic("logs"): on, Cluster(): on} {
			if got := image.Allowed(ann, Describe, resource); got != want {
				t.Errorf("AllowIfNoACL %v, %s: allowed is %v", on, resource, got)
			}
		}
		for _, op := range []Operation{Alter, AlterConfigs, ClusterAction} {
			if image.Allowed(ann, op, Cluster()) {
				t.Errorf("AllowIfNoACL %v: %s on the cluster needs no ACL", on, op)
			}
		}
		if got := image.AllowedAny(ann, Write, Topic("").Kind); got != on {
			t.Errorf("AllowIfNoACL %v: writing some topic is allowed: %v", on, got)
		}
		if image.Allowed(Anonymous("::1"), Describe, Topic("logs")) {
			t.Errorf("AllowIfNoACL %v: a removed user is allowed", on)
		}
	}
}

func TestAnACLThatClosesAResourceHasAWarning(t *testing.T) {
	t.Parallel()
	acl := func(principal string, permission Permission, pattern Pattern, name string) ACL {
		return ACL{Kind: KindTopic, Pattern: pattern, Name: name, Principal: principal, Host: Wildcard, Operation: All, Permission: permission}
	}
	rows := store.AccessRows{ACLs: []store.ACLRow{acl("User:bob", Allow, Literal, "orders").row(), acl("User:bob", Allow, Prefixed, "pay").row()}}
	for a, want := range map[ACL]string{
		acl("User:leaver", Deny, Literal, "*"):        "every topic to all users who have no allow ACL for it; to revoke only one user, use queen user disable",
		acl("User:ann", Allow, Literal, "logs"):       `closes topic "logs"`,
		acl("User:ann", Allow, Prefixed, "orders"):    `each topic that starts with "orders"`,
		acl("User:leaver", Deny, Literal, "orders"):   "",
		acl("User:leaver", Deny, Prefixed, "payment"): "",
		acl("User:*", Allow, Literal, "logs"):         "",
	} {
		if got := (&Service{cfg: Config{AllowIfNoACL: true}}).imageOf(rows).Lockout(a); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: warning %q, want %q", a, got, want)
		}
		if got := (&Service{}).imageOf(rows).Lockout(a); got != "" {
			t.Errorf("%s without AllowIfNoACL: warning %q", a, got)
		}
	}
}
