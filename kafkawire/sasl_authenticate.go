package kafkawire

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
)

// saslAuthenticate handles SaslAuthenticate (36) v0–2. If the credentials cannot be checked,
// it closes the connection without a response, because Java clients treat
// SASL_AUTHENTICATION_FAILED as final.
func (c *conn) saslAuthenticate(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.SASLAuthenticateRequest)
	resp := req.ResponseKind().(*kmsg.SASLAuthenticateResponse)
	if c.login.exchange == nil {
		resp.ErrorCode, resp.ErrorMessage = c.refuseOutOfOrder(r), message(errSASLState)
		return resp, nil
	}
	c.releaseFrame(r) // a failure is delayed
	reply, id, err := c.loginStep(ctx, req.SASLAuthBytes)
	resp.SASLAuthBytes = reply
	switch {
	case errors.Is(err, access.ErrLoginFailed):
		resp.ErrorCode, resp.ErrorMessage, r.closeAfter = errcode.SASLAuthenticationFailed, message(err), err
	case err != nil:
		return nil, err
	case id != nil && !id.Expires.IsZero():
		resp.SessionLifetimeMillis = max(1, min(time.Until(id.Expires), sessionLifetimeMax).Milliseconds())
	}
	return resp, nil
}

// sessionLifetimeMax keeps the reported lifetime from overflowing clients' timers.
const sessionLifetimeMax = 7 * 24 * time.Hour
