package s3

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"

	"queenmq/store/delay"
	"queenmq/store/objects"
)

// Attempts are few, because a failed write falls back to PostgreSQL and clients retry a
// failed read.
const (
	attemptsMax    = 5
	backoffMin     = 50 * time.Millisecond
	backoffMax     = 400 * time.Millisecond
	attemptTimeout = 5 * time.Second // without progress
	// An upload shows no progress while the socket's buffer drains, so it gets extra time.
	bufferedBytesMax = 4 << 20
	timeoutPerByte   = 10 * time.Microsecond
)

var errWrongRange = errors.New("the server did not return the requested range; it and any proxy must support the Range header")

// retry makes a request about an object until it succeeds or fails permanently. The
// library's retries do not cover stalled or broken bodies, and they rewind a request body
// that the previous attempt may still be reading.
func (s *Store) retry(ctx context.Context, name string, uploadBytes int, request func(ctx context.Context, key string) error) error {
	if err := objects.CheckName(name); err != nil {
		return err
	}
	for attempt, backoff := 1, backoffMin; ; attempt, backoff = attempt+1, (delay.Backoff{Min: backoffMin, Max: backoffMax}).After(backoff) {
		limited, cancel := objects.WithStallTimeout(ctx, s.timeout+time.Duration(min(uploadBytes, bufferedBytesMax))*timeoutPerByte)
		err := request(limited, s.prefix+name)
		if errors.Is(err, context.Canceled) && limited.Err() != nil {
			err = context.Cause(limited)
		}
		cancel()
		if err == nil {
			return nil
		}
		if attempt == attemptsMax || !temporary(err) {
			return s.explain(name, err)
		}
		if stopped := delay.Sleep(ctx, backoff+rand.N(backoff)); stopped != nil {
			if !errors.Is(err, context.Cause(ctx)) {
				err = fmt.Errorf("%w after: %w", context.Cause(ctx), err)
			}
			return s.explain(name, err)
		}
	}
}

func temporary(err error) bool {
	if response, ok := errors.AsType[minio.ErrorResponse](err); ok {
		switch response.Code {
		case "RequestTimeout", "BadDigest", "IncompleteBody", "OperationAborted":
			return true
		}
		status := response.StatusCode
		return status == http.StatusRequestTimeout || status == http.StatusTooManyRequests ||
			status >= http.StatusInternalServerError && status != http.StatusNotImplemented
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return !untrusted && !errors.Is(err, http.ErrSchemeMismatch) && !errors.Is(err, errNoCredentials) &&
		!errors.Is(err, objects.ErrTruncated) && !errors.Is(err, errWrongRange)
}

// explain names the object, maps S3's error codes and suggests a fix.
func (s *Store) explain(name string, err error) error {
	response, _ := errors.AsType[minio.ErrorResponse](err)
	switch {
	case response.Code == "NoSuchKey":
		err = objects.ErrNotFound
	case response.Code == "NoSuchBucket":
		err = fmt.Errorf("%w: bucket %s does not exist at %s; create it or correct the URL", objects.ErrNotFound, s.bucket, s.endpoint)
	case response.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		err = objects.ErrTruncated
	case response.Region != "" && s.region != "" && response.Region != s.region:
		err = fmt.Errorf("%w (the bucket is in region %q; set the region parameter)", err, response.Region)
	case response.StatusCode == http.StatusForbidden:
		err = fmt.Errorf("%w (check the credentials; they need s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket)", err)
	case response.Code != "":
		err = fmt.Errorf("%s: %w", response.Code, err)
	}
	return fmt.Errorf("%s/%s: %w", s, name, err)
}
