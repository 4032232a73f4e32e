package s3

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
)

const errorBytesMax = 64 << 10

var errPlainNotFound = errors.New("the endpoint returned 404 without an S3 error code; check the endpoint and any proxy in front of it")

// notFoundChecker turns a 404 that did not come from S3 into a transport error. The library
// would report it as a missing object or bucket. It does the same for a redirect.
type notFoundChecker struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (c notFoundChecker) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := c.next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	// The library follows no redirect, and explains only those to another region.
	if to, err := response.Location(); err == nil && response.StatusCode/100 == 3 && response.Header.Get("X-Amz-Bucket-Region") == "" {
		_ = response.Body.Close()
		return nil, redirectError(response.StatusCode, to)
	}
	if response.StatusCode != http.StatusNotFound || r.Method == http.MethodHead {
		return response, nil
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, errorBytesMax))
	if err != nil {
		return nil, err
	}
	var parsed struct {
		XMLName xml.Name `xml:"Error"`
		Code    string
	}
	if xml.Unmarshal(body, &parsed) != nil || parsed.Code == "" {
		return nil, errPlainNotFound
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

func redirectError(status int, to *url.URL) error {
	return fmt.Errorf("the endpoint redirects to %s://%s (status %d); use that address as the endpoint", to.Scheme, to.Host, status)
}
