// Package sasl implements the server side of the SASL mechanisms. Call [Begin], then pass
// each client message to [Exchange.Step] until it returns an identity or an error.
// Package access checks the credentials.
package sasl

import (
	"context"
	"errors"
	"strings"

	"queenmq/queen/access"
)

// The supported mechanisms.
const (
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	Plain       = "PLAIN"
	OAuthBearer = "OAUTHBEARER"
)

// Exchange is one login attempt.
type Exchange interface {
	// Step returns the reply to a message, and the identity once the client has proved it.
	// An error other than access.ErrLoginFailed means that the client should retry.
	Step(ctx context.Context, message []byte) (reply []byte, id *access.Identity, err error)
}

// Begin starts an exchange with the client at host. It returns nil for an unknown mechanism.
func Begin(service *access.Service, mechanism, host string) Exchange {
	switch mechanism {
	case ScramSHA256:
		return service.BeginSCRAM(access.SCRAMSHA256, host)
	case ScramSHA512:
		return service.BeginSCRAM(access.SCRAMSHA512, host)
	case Plain:
		return &plain{service, host}
	case OAuthBearer:
		return &bearer{service: service, host: host}
	}
	return nil
}

const wrongAuthzID = "the authorization id differs from the user name"

// plain implements RFC 4616.
type plain struct {
	service *access.Service
	host    string
}

func (p *plain) Step(ctx context.Context, message []byte) ([]byte, *access.Identity, error) {
	fields := strings.SplitN(string(message), "\x00", 4)
	if len(fields) != 3 {
		return nil, nil, p.service.FailLogin(ctx, p.host, "", "malformed PLAIN message")
	}
	authzID, user, password := fields[0], strings.Clone(fields[1]), fields[2] // the identity must not keep the password in memory
	if authzID != "" && authzID != user {
		return nil, nil, p.service.FailLogin(ctx, p.host, user, wrongAuthzID)
	}
	id, err := p.service.LoginPassword(ctx, p.host, user, password)
	return nil, id, err
}

// bearer implements RFC 7628. A refusal takes two steps: the server sends the error as a
// challenge, and fails once the client has acknowledged it.
type bearer struct {
	service *access.Service
	host    string
	refused bool
}

type invalidTokenError struct{}

func (invalidTokenError) Error() string { return `{"status":"invalid_token"}` }
func (invalidTokenError) Unwrap() error { return access.ErrLoginFailed }

func (b *bearer) Step(ctx context.Context, message []byte) ([]byte, *access.Identity, error) {
	if b.refused {
		return nil, nil, invalidTokenError{}
	}
	authzID, token, ok := parseBearer(string(message))
	if !ok {
		return nil, nil, b.service.FailLogin(ctx, b.host, "", "malformed OAUTHBEARER message")
	}
	id, err := b.service.LoginToken(ctx, b.host, token)
	b.refused = errors.Is(err, access.ErrLoginFailed)
	if b.refused {
		return []byte(invalidTokenError{}.Error()), nil, nil
	}
	if err == nil && authzID != "" && authzID != id.User {
		return nil, nil, b.service.FailLogin(ctx, b.host, id.User, wrongAuthzID)
	}
	return nil, id, err
}

var unescapeName = strings.NewReplacer("=2C", ",", "=3D", "=")

// parseBearer parses "n,[a=AUTHZID],^Aauth=Bearer TOKEN^A^A". It ignores other key-value
// pairs, which Kafka calls extensions.
func parseBearer(message string) (authzID, token string, ok bool) {
	header, pairs, _ := strings.Cut(message, ",\x01")
	pairs, terminated := strings.CutSuffix(pairs, "\x01\x01")
	if name, named := strings.CutPrefix(header, "n,a="); named {
		authzID = unescapeName.Replace(name)
	} else if header != "n," {
		return "", "", false
	}
	for pair := range strings.SplitSeq(pairs, "\x01") {
		if auth, isAuth := strings.CutPrefix(pair, "auth="); isAuth {
			scheme, rest, _ := strings.Cut(auth, " ")
			return authzID, strings.TrimLeft(rest, " "), terminated && strings.EqualFold(scheme, "Bearer")
		}
	}
	return "", "", false
}
