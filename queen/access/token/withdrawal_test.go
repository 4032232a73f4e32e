package token_test

import (
	"bytes"
	"errors"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"queenmq/queen/access/accesstest"
	"queenmq/queen/access/token"
)

var keyID = regexp.MustCompile(`"kid":"\w+",`)

func joinKeys(a, b []byte) []byte {
	return bytes.Join([][]byte{bytes.TrimSuffix(a, []byte("]}")), bytes.TrimPrefix(b, []byte(`{"keys":[`))}, []byte(","))
}

func TestOnlyRemovingItsKeyWithdrawsAToken(t *testing.T) {
	t.Parallel()
	issuer, other := accesstest.NewIssuer(t), accesstest.NewIssuer(t)
	otherUnderSameID := keyID.ReplaceAll(other.JWKS, keyID.Find(issuer.JWKS))
	for name, c := range map[string]struct {
		jwks      []byte
		withdrawn bool
	}{
		"key added":    {joinKeys(other.JWKS, issuer.JWKS), false},
		"other kid":    {keyID.ReplaceAll(issuer.JWKS, []byte(`"kid":"new",`)), false},
		"outage":       {nil, false},
		"truncated":    {other.JWKS[:40], false},
		"no JWKS":      {[]byte(`{"error":"busy"}`), false},
		"key replaced": {other.JWKS, true},
		"kid reused":   {otherUnderSameID, true},
		"no keys":      {[]byte(`{"keys":[]}`), true},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &provider{}
			p.jwks.Store(new(joinKeys(otherUnderSameID, issuer.JWKS))) // two candidates for the signature
			verifier, raw := p.verifier(t, *issuer), issuer.Token(t, "ann", nil)
			claims, err := verifier.Verify(t.Context(), raw)
			p.jwks.Store(&c.jwks)
			if c.jwks == nil {
				p.jwks.Store(nil)
			}
			<-time.After(6 * time.Minute)
			if err != nil || claims.Withdrawn() != c.withdrawn {
				t.Errorf("%s: withdrawn %t, %v", name, claims.Withdrawn(), err)
			}
			if _, err := verifier.Verify(t.Context(), raw); c.withdrawn && (err == nil || errors.Is(err, token.ErrKeysUnavailable)) {
				t.Errorf("%s: a new login got %v", name, err)
			}
		})
	}
}

func TestNewKeyUnderAKnownIDIsFetched(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		issuer, p := accesstest.NewIssuer(t), &provider{}
		p.jwks.Store(new(keyID.ReplaceAll(accesstest.NewIssuer(t).JWKS, keyID.Find(issuer.JWKS))))
		verifier, raw := p.verifier(t, *issuer), issuer.Token(t, "ann", nil)
		_, before := verifier.Verify(t.Context(), raw)
		p.jwks.Store(&issuer.JWKS)
		<-time.After(11 * time.Second)
		if _, after := verifier.Verify(t.Context(), raw); !errors.Is(before, jwt.ErrTokenSignatureInvalid) || after != nil {
			t.Errorf("before the key is published: %v; after: %v", before, after)
		}
	})
}
