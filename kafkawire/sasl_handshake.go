package kafkawire

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/frame"
	"queenmq/kafkawire/internal/sasl"
	"queenmq/queen/access"
)

// reauthInterval is the shortest time between two re-authentications, as in Kafka.
const reauthInterval = time.Second

var errSASLState = frame.Errorf("SASL request out of turn, or on a listener without SASL")

// saslHandshake handles SaslHandshake (17) v0–1. After login it starts a re-authentication
// (KIP-368). Only token sessions expire, so only they can re-authenticate.
func (c *conn) saslHandshake(_ context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.SASLHandshakeRequest)
	resp := req.ResponseKind().(*kmsg.SASLHandshakeResponse)
	resp.SupportedMechanisms = c.listener.mechanisms()
	switch {
	case !c.listener.SASL || c.login.exchange != nil || r.identity != nil && !c.mayReauthenticate(r.identity, req):
		resp.ErrorCode = c.refuseOutOfOrder(r)
	case !slices.Contains(resp.SupportedMechanisms, req.Mechanism):
		resp.ErrorCode = errcode.UnsupportedSASLMechanism
		r.closeAfter = frame.Errorf("unsupported SASL mechanism; this listener offers %v", resp.SupportedMechanisms)
	default:
		c.beginLogin()
		c.login.exchange = sasl.Begin(c.srv.cfg.Access, req.Mechanism, access.HostOf(c.host))
		c.login.rawTokens = req.Version == 0
		if r.identity != nil {
			c.login.lastReauth = time.Now()
		}
	}
	return resp, nil
}

func (c *conn) mayReauthenticate(id *access.Identity, req *kmsg.SASLHandshakeRequest) bool {
	return !id.Expires.IsZero() && req.Version >= 1 && req.Mechanism == sasl.OAuthBearer && time.Since(c.login.lastReauth) >= reauthInterval
}

// refuseOutOfOrder refuses a SASL request. That ends a login in progress, but not a session.
func (c *conn) refuseOutOfOrder(r *request) int16 {
	if c.loggingIn() {
		r.closeAfter = errSASLState
	}
	return errcode.IllegalSASLState
}
