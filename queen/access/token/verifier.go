// Package token verifies JSON Web Tokens against a JSON Web Key Set (JWKS).
//
//	verifier, err := token.Open(ctx, token.Config{Keys: url, Issuer: issuer, Audience: "queen"})
//	defer verifier.Close()
//	claims, err := verifier.Verify(ctx, raw)
package token

import (
	"context"
	"errors"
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
}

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
	var payload payload
	_, err := jwt.ParseWithClaims(raw, &payload, func(t *jwt.Token) (any, error) { return v.keysFor(ctx, t) },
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

func (v *Verifier) keysFor(ctx context.Context, t *jwt.Token) (any, error) {
	if t.Header["crit"] != nil {
		return nil, errCritical
	}
	found := v.keys.Load().matching(t)
	if len(found) == 0 {
		v.awaitReload(ctx)
		found = v.keys.Load().matching(t)
	}
	switch {
	case len(found) > 0:
		return jwt.VerificationKeySet{Keys: found}, nil
	case len(v.keys.Load().keys) == 0:
		return nil, ErrKeysUnavailable
	default:
		return nil, errUnknownKey
	}
}
