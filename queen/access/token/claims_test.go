package token_test

import (
	"slices"
	"testing"

	"queenmq/queen/access/accesstest"
)

type object = map[string]any

func TestClientIDIsTheAudienceOfCognitoAccessTokensOnly(t *testing.T) {
	t.Parallel()
	issuer := accesstest.NewIssuer(t)
	verifier := issuer.Verifier(t)
	for _, c := range []struct {
		aud, clientID, use any
		valid              bool
	}{
		{nil, "queen", "access", true},
		{"queen", "other", "access", true},
		{nil, "other", "access", false},
		{nil, nil, "access", false},
		{nil, []string{"queen"}, "access", false},
		{nil, "queen", "id", false},
		{nil, "queen", nil, false},
		{"other", "queen", "access", false},
		{"", "queen", "access", false},
		{[]string{}, "queen", "access", false},
	} {
		raw := issuer.Token(t, "ann", object{"aud": c.aud, "client_id": c.clientID, "token_use": c.use})
		if _, err := verifier.Verify(t.Context(), raw); (err == nil) != c.valid {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestClaimNamesMayContainDots(t *testing.T) {
	t.Parallel()
	for name, claims := range map[string]object{
		"https://example.com/name":      {"https://example.com/name": "ann"},
		"https://example.com/app.name":  {"https://example.com/app": object{"name": "ann"}},
		"resource_access.my.app.name":   {"resource_access": object{"my.app": object{"name": "ann"}, "my": object{"app": object{}}}},
		"kubernetes.io.account.name":    {"kubernetes.io": object{"account": object{"name": "ann"}}},
		"the.whole.name.has.precedence": {"the.whole.name.has.precedence": "ann", "the": object{"whole.name.has.precedence": "bob"}},
	} {
		issuer := accesstest.NewIssuer(t)
		issuer.Config.UserClaim, issuer.Config.RolesClaim = name, name
		got, err := issuer.Verifier(t).Verify(t.Context(), issuer.Token(t, "other", claims))
		if got.User != "ann" || !slices.Equal(got.Roles, []string{"ann"}) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}
