package access

import (
	"strings"
	"testing"
)

func TestACLsThatCannotMatchAreRefusedOrGetAWarning(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		change  func(*ACL)
		warning string
		refused bool
	}{
		{func(*ACL) {}, "", false},
		{func(a *ACL) { a.Name, a.Principal, a.Host = "*", "User:*", "2001:db8::1" }, "", false},
		{func(a *ACL) { a.Kind, a.Operation = KindTransactionalID, All }, "", false},
		{func(a *ACL) { a.Name = "pay*" }, `the * in "pay*" matches only a *`, false},
		{func(a *ACL) { a.Name, a.Pattern = "*", Prefixed }, `the * in "*"`, false},
		{func(a *ACL) { a.Name = "pay " }, "space", false},
		{func(a *ACL) { a.Principal = "User:svc-*" }, "use a role", false},
		{func(a *ACL) { a.Kind, a.Name = KindCluster, ClusterName }, "no request needs the read permission", false},
		{func(a *ACL) { a.Kind, a.Operation = KindDelegationToken, All }, "no request needs", false},
		{func(a *ACL) { a.Principal = "Role:*" }, "must be User:NAME", true},
		{func(a *ACL) { a.Principal = "user:bob" }, "must be User:NAME", true},
		{func(a *ACL) { a.Principal = "User:" }, "must be User:NAME", true},
		{func(a *ACL) { a.Host = "example.com" }, "one IP address", true},
	} {
		a := ACL{KindTopic, Literal, "pay", "User:bob", Wildcard, Read, Deny}
		c.change(&a)
		if got := a.Warning(); !strings.Contains(got, c.warning) || (got == "") != (c.warning == "") || (a.Check() != nil) != c.refused || a.Validate() != nil {
			t.Errorf("%s: warning %q, Check %v, Validate %v", a, got, a.Check(), a.Validate())
		}
	}
}
