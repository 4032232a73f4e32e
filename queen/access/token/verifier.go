// Package token verifies JSON Web Tokens against a JSON Web Key Set (JWKS).
//
// It is for Queen's own packages, and may change in any release.
//
//	verifier, err := token.Open(ctx, token.Config{Keys: url, Issuer: issuer, Audience: "queen"})
//	defer verifier.Close()
//	claims, err := verifier.Verify(ctx, raw)
package token

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const (
	// BytesMax limits the size of a token.
	BytesMax = 32 << 10

	clockSkew = time.Minute
)

// ErrKeysUnavailable means that no keys have been fetched yet. The client should retry.
var ErrKeysUnavailable = errors.New("the keys that verify tokens have not been fetched yet")

var (
	errUnknownKey = errors.New("no key matches the token's kid and alg")
	errTooLarge   = errors.New("token is larger than 32 KiB")
	errCritical   = errors.New("token has critical header extensions")
)

// reasons are the errors that Verify returns. The library's full errors can quote the token.
var reasons = []error{
	ErrKeysUnavailable, errUnknownKey, errCritical, jwt.ErrTokenSignatureInvalid, jwt.ErrTokenExpired, jwt.ErrTokenNotValidYet,
	jwt.ErrTokenInvalidIssuer, jwt.ErrTokenInvalidAudience, jwt.ErrTokenRequiredClaimMissing,
}

// Claims is what a valid token says about its holder.
type Claims struct {
	User    string
	Roles   []string
	Expires time.Time // in the future

	withdrawn func() bool
}

// Withdrawn reports whether the key that signed the token has left the JWKS since.
func (c Claims) Withdrawn() bool { return c.withdrawn != nil && c.withdrawn() }

// Verify checks a token's signature, issuer, audience and lifetime. Its errors contain no
// part of the token.
func (v *Verifier) Verify(ctx context.Context, raw string) (Claims, error) {
	if len(raw) > BytesMax {
		return Claims{}, errTooLarge
	}
	keys := v.keys.Load()
	if claims, ok := keys.cached(raw); ok && time.Now().Before(claims.Expires) {
		return claims, nil
	}
	claims, err := v.verifyWith(keys, raw)
	// A bad signature may come from a new key that has the kid of an old one.
	if errors.Is(err, errUnknownKey) || errors.Is(err, ErrKeysUnavailable) || errors.Is(err, jwt.ErrTokenSignatureInvalid) {
		v.awaitReload(ctx)
		if newer := v.keys.Load(); newer != keys {
			return v.verifyWith(newer, raw)
		}
	}
	return claims, err
}

func (v *Verifier) verifyWith(keys *keySet, raw string) (Claims, error) {
	var payload payload
	parsed, err := jwt.ParseWithClaims(raw, &payload, keys.keysFor,
		jwt.WithIssuer(v.cfg.Issuer), jwt.WithAudience(v.cfg.Audience), jwt.WithExpirationRequired(), jwt.WithLeeway(clockSkew))
	if err != nil {
		return Claims{}, reasonOf(err)
	}
	expires, err := payload.GetExpirationTime()
	if err != nil {
		return Claims{}, reasonOf(err)
	}
	claims := Claims{Roles: roles(claim(payload.MapClaims, v.cfg.RolesClaim)), Expires: expires.Time}
	claims.User, _ = claim(payload.MapClaims, v.cfg.UserClaim).(string)
	if !time.Now().Before(claims.Expires) {
		claims.Expires = claims.Expires.Add(clockSkew)
	}
	isSigner := keys.signer(parsed)
	claims.withdrawn = func() bool { return !slices.ContainsFunc(v.keys.Load().keys, isSigner) }
	keys.remember(raw, claims)
	return claims, nil
}

func reasonOf(err error) error {
	for _, reason := range reasons {
		if errors.Is(err, reason) {
			return reason
		}
	}
	return jwt.ErrTokenMalformed
}

func (s *keySet) keysFor(t *jwt.Token) (any, error) {
	if t.Header["crit"] != nil {
		return nil, errCritical
	}
	switch found := s.matching(t); {
	case len(found) > 0:
		var set jwt.VerificationKeySet
		for _, k := range found {
			set.Keys = append(set.Keys, k.value)
		}
		return set, nil
	case s.source == nil:
		return nil, ErrKeysUnavailable
	default:
		return nil, errUnknownKey
	}
}
