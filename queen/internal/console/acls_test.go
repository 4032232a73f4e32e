package console

import (
	"slices"
	"testing"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/store/storetest"
)

func TestAUsersLinkListsTheACLsThatApplyToThem(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	allow := func(user, topic string) access.ACL {
		return accesstest.Allow(user, access.Read, access.Resource{Kind: access.KindTopic, Name: topic})
	}
	check(s.cfg.Access.CreateUser(t.Context(), nil, "root", testPassword, true))
	s.addUser("ann", allow("ann", "own"), allow("anna", "hers"), allow("Ann", "other-case"), allow("*", "public"), allow("bob", "User:ann"))
	v := s.logIn("root")
	target := v.get("/users").all(`href="([^"]+ann)">View ACLs`)[0]
	for query, want := range map[string][]string{"": {"public", "own"}, "&q=pub": {"public"}} {
		if got := v.do("GET", target+query, "").want(200, "apply to the user “ann”").all(`<code>([^<]*)</code> `); !slices.Equal(got, want) {
			t.Errorf("%s lists %q, want %q", target+query, got, want)
		}
	}
}
