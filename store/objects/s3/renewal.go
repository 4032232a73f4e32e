package s3

import (
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// renewalPause is the time between attempts to renew keys that are still valid.
const renewalPause = 10 * time.Second

// renewer serves temporary keys until they really expire. A source asks for renewal well before that, and an
// attempt that fails or hangs must not hold up requests meanwhile. So it runs in the background.
//
// The lock of credentials.Credentials guards the fields.
type renewer struct {
	source credentials.Provider

	keys    credentials.Value
	attempt chan renewal // nil unless an attempt is in flight, which then owns source
	retryAt time.Time
}

// renewal is the result of an attempt.
type renewal struct {
	keys credentials.Value
	err  error
}

func (r *renewer) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	select {
	case result := <-r.attempt:
		r.finish(result)
	default:
	}
	now := time.Now()
	valid := now.Before(r.keys.Expiration)
	if r.attempt == nil && r.source.IsExpired() && (!valid || !now.Before(r.retryAt)) {
		r.begin(cc)
	}
	if r.attempt == nil || valid {
		return r.keys, nil
	}
	result := <-r.attempt
	r.finish(result)
	return result.keys, result.err
}

func (r *renewer) begin(cc *credentials.CredContext) {
	attempt := make(chan renewal, 1)
	r.attempt, r.retryAt = attempt, time.Now().Add(renewalPause)
	go func() { // credentialsTimeout limits its requests
		keys, err := r.source.RetrieveWithCredContext(cc)
		attempt <- renewal{keys, err}
	}()
}

func (r *renewer) finish(result renewal) {
	r.attempt = nil
	if result.err == nil {
		r.keys = result.keys
	}
}

func (r *renewer) Retrieve() (credentials.Value, error) { return r.RetrieveWithCredContext(nil) }

// IsExpired makes credentials.Credentials ask for the keys of each request.
func (r *renewer) IsExpired() bool { return true }
