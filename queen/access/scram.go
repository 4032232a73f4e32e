package access

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/subtle"
	"encoding/base64"
	"strings"

	"github.com/xdg-go/scram"
)

// scramMessageBytesMax fits the longest user name twice, fully escaped.
const scramMessageBytesMax = 8 << 10

// SCRAM is the server side of one SCRAM exchange.
type SCRAM struct {
	service   *Service
	mechanism Mechanism
	host      string

	conversation *scram.ServerConversation
	credential   Credential
	stale        error // why the credential may be out of date

	clientFirst, serverFirst string
}

// BeginSCRAM starts an exchange with the client at host.
func (s *Service) BeginSCRAM(mechanism Mechanism, host string) *SCRAM {
	return &SCRAM{service: s, mechanism: mechanism, host: host}
}

// Step returns the reply to a client message. The second step also returns the identity.
// Errors are those of [Service.LoginPassword], and end the exchange.
func (x *SCRAM) Step(ctx context.Context, message []byte) (reply []byte, id *Identity, err error) {
	if len(message) > scramMessageBytesMax {
		return nil, nil, x.service.FailLogin(ctx, x.host, "", "oversized SCRAM message")
	}
	first := x.conversation == nil
	if first {
		// The first reply commits to a salt, so a refresh after a refusal would be too late.
		x.stale = x.service.Refresh(ctx)
		server, err := scram.HashGeneratorFcn(x.mechanism.newHash).NewServer(x.lookup)
		if err != nil {
			return nil, nil, err
		}
		x.conversation = server.NewConversation()
	}
	text, err := x.conversation.Step(string(message)) // err quotes the message: never log it
	if !first && text == scram.ErrOtherError {
		text, err = x.finishWithRepeatedNonce(string(message))
	}
	name, authzID := x.conversation.Username(), x.conversation.AuthzID()
	switch {
	case authzID != "" && authzID != name:
		return nil, nil, x.service.FailLogin(ctx, x.host, name, "the authorization id differs from the user name")
	case text == scram.ErrInvalidProof:
		return nil, nil, cmp.Or(x.stale, x.service.FailLogin(ctx, x.host, name, wrongPassword))
	case err != nil:
		return nil, nil, x.service.FailLogin(ctx, x.host, name, "malformed SCRAM message or wrong nonce")
	case first:
		x.clientFirst, x.serverFirst = string(message), text
		return []byte(text), nil, nil
	}
	id, err = x.service.admit(ctx, passwordIdentity(name, x.host, x.credential.id))
	if err != nil {
		return nil, nil, err
	}
	if !x.service.Image().Valid(id) {
		return nil, nil, x.service.FailLogin(ctx, x.host, name, "the password changed during the login")
	}
	return []byte(text), id, nil
}

func (x *SCRAM) lookup(name string) (scram.StoredCredentials, error) {
	x.credential = x.service.Image().verifier(name, x.mechanism)
	return scram.StoredCredentials{
		KeyFactors: scram.KeyFactors{Salt: string(x.credential.salt), Iters: x.credential.Iterations},
		StoredKey:  x.credential.storedKey, ServerKey: x.credential.serverKey,
	}, nil
}

// finishWithRepeatedNonce accepts the final message of librdkafka before 2.6.1, which puts
// the client's nonce in front of the combined nonce. The library has already checked the
// syntax and the channel binding. The proof is checked as in section 3 of RFC 5802.
func (x *SCRAM) finishWithRepeatedNonce(final string) (string, error) {
	first, fields := strings.Split(x.clientFirst, ","), strings.Split(final, ",")
	nonce, _, _ := strings.Cut(strings.TrimPrefix(x.serverFirst, "r="), ",")
	if len(fields) != 3 || fields[1] != first[3]+nonce {
		return "", ErrLoginFailed
	}
	signed := strings.Join(append(first[2:], x.serverFirst, fields[0], fields[1]), ",")
	clientKey := mac(x.mechanism.newHash, x.credential.storedKey, signed)
	proof, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(fields[2], "p="))
	if err != nil || len(proof) != len(clientKey) {
		return "", ErrLoginFailed
	}
	subtle.XORBytes(clientKey, clientKey, proof)
	storedKey := x.mechanism.newHash()
	storedKey.Write(clientKey)
	if !hmac.Equal(storedKey.Sum(nil), x.credential.storedKey) {
		return scram.ErrInvalidProof, ErrLoginFailed
	}
	return "v=" + base64.StdEncoding.EncodeToString(mac(x.mechanism.newHash, x.credential.serverKey, signed)), nil
}
