package httpapi

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"queenmq/queen/access"
)

// checkQuota finds the meter of a route, and refuses the request while its client is above the
// quota. HTTP clients have the empty client id.
func (x *exchange) checkQuota(quota string) error {
	if quota == "" || !x.s.cfg.Quotas {
		return nil
	}
	x.meter = x.s.cfg.Access.Meter(x.client, "", quota)
	delay := x.meter.Admit()
	if delay == 0 {
		return nil
	}
	if x.req.Header.Get("Expect") == "" { // many clients read the response only after sending the body
		_, _ = io.CopyN(io.Discard, x.req.Body, x.s.cfg.PushBytesMax)
	}
	seconds := int((delay + time.Second - 1) / time.Second)
	x.w.Header().Set("Retry-After", strconv.Itoa(seconds))
	return &problem{
		status: http.StatusTooManyRequests, word: "quota_exceeded",
		text: fmt.Sprintf("%s is above its quota %s; nothing was changed, so repeat the request in %d s", x.client.Principal(), quota, seconds),
	}
}

// handleMetered calls the route's handler. It charges the request body of a producer and the
// response body of a consumer.
func (x *exchange) handleMetered(row *route) (response, error) {
	if row.quota == access.ProducerByteRate {
		x.meter.Charge(len(x.body))
	}
	a, err := row.handle(x.s, x)
	if row.quota == access.ConsumerByteRate {
		x.meter.Charge(len(a.body))
	}
	return a, err
}
