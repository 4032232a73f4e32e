package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/queen/access/token"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// LoginConfigured reports whether there is a user with a password, or a way to verify tokens.
func (s *Service) LoginConfigured() bool {
	m := s.Image()
	_, open := m.users[AnonymousUser]
	return s.cfg.VerifyToken != nil || !open || len(m.users) > 1
}

// FailLogin logs a failed login, waits out the delay for the client's address, and returns
// ErrLoginFailed. The login methods call it themselves; a listener calls it for input that
// it cannot parse. reason must not contain anything the client sent.
func (s *Service) FailLogin(ctx context.Context, host, user, reason string) error {
	if _, exists := s.Image().users[user]; !exists && len(s.Image().refusedSpellings(user)) == 0 {
		user = "" // often a password typed into the wrong field
	}
	now := time.Now()
	s.audit.loginFailed(now, host, user, reason)
	delay.Sleep(ctx, s.cfg.FailureDelay*time.Duration(s.failures.add(now, networkOf(host))))
	return ErrLoginFailed
}

const wrongPassword = "unknown user or wrong password"

// LoginPassword checks a password against the user's SCRAM verifiers. As with every login
// method, an error other than ErrLoginFailed means that the credentials could not be
// checked, and that the client should retry.
func (s *Service) LoginPassword(ctx context.Context, host, name, password string) (*Identity, error) {
	id, err := s.checkPassword(ctx, host, name, password)
	if err != nil {
		return nil, err
	}
	return s.admit(ctx, id)
}

func (s *Service) checkPassword(ctx context.Context, host, name, password string) (*Identity, error) {
	if !validName(name) || !validPassword(password) {
		return nil, s.FailLogin(ctx, host, name, "malformed user name or password")
	}
	image := s.Image()
	id, err := s.hasher.check(ctx, image, host, name, password)
	if id != nil || err != nil {
		return id, err
	}
	stale := s.Refresh(ctx)
	if newer := s.Image(); newer != image {
		id, err = s.hasher.check(ctx, newer, host, name, password)
		if id != nil || err != nil {
			return id, err
		}
	}
	return nil, cmp.Or(stale, s.FailLogin(ctx, host, name, wrongPassword))
}

func passwordIdentity(name, host, credential string) *Identity {
	return &Identity{User: name, Proof: ProofPassword, Host: host, Credential: credential}
}

// LoginToken checks a bearer token.
func (s *Service) LoginToken(ctx context.Context, host, raw string) (*Identity, error) {
	if s.cfg.VerifyToken == nil {
		return nil, s.FailLogin(ctx, host, "", "this broker has no keys to verify tokens")
	}
	claims, err := s.cfg.VerifyToken(ctx, raw)
	switch {
	case errors.Is(err, token.ErrKeysUnavailable):
		return nil, fmt.Errorf("%w: %w", queentype.ErrTimedOut, err)
	case err != nil:
		return nil, s.FailLogin(ctx, host, "", err.Error())
	case !validUserName(claims.User) || claims.User == AnonymousUser:
		return nil, s.FailLogin(ctx, host, "", "the token has no usable user name")
	}
	return s.admit(ctx, &Identity{User: claims.User, Roles: claims.Roles, Proof: ProofToken, Host: host, Expires: claims.Expires, withdrawn: claims.Withdrawn})
}
