package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"queenmq/queen/redirect"
)

const (
	responseBytesMax = 256 << 20 // of a body
	presizeBytesMax  = 32 << 20  // allocated for a body before it has arrived
)

// Config configures a Client. Only URL is required.
type Config struct {
	// URL is the base URL of the broker's HTTP listener, such as http://127.0.0.1:6632.
	URL string
	// TLS holds the CAs and the client certificate. If it is set, the client uses HTTPS whatever
	// the scheme of URL.
	TLS *tls.Config

	User, Password string
	Token          string // a bearer token, which takes precedence over User

	UserAgent string
	// Timeout limits a request whose context has no deadline; default 1 minute. Give a longer
	// poll its own deadline.
	Timeout time.Duration
	// Transport replaces the default transport, which takes its proxy from the environment. It must
	// then apply the TLS settings itself.
	Transport http.RoundTripper
}

// Client sends requests to one broker. It is safe for concurrent use.
type Client struct {
	cfg    Config
	http   *http.Client
	buffer *bytes.Buffer // nil, except after WithBuffer
}

// New returns a client. It does not connect until the first request.
func New(cfg Config) (*Client, error) {
	u, err := url.Parse(cfg.URL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		// The URL is not quoted, because it may hold a password.
		return nil, errors.New("client: Config.URL must be a URL such as http://127.0.0.1:6632, with special characters in a password percent-encoded")
	}
	if cfg.Transport == nil {
		cfg.Transport = &http.Transport{
			Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: 30 * time.Second}).DialContext,
			TLSClientConfig: cfg.TLS.Clone(), TLSHandshakeTimeout: 10 * time.Second, ForceAttemptHTTP2: true,
			MaxIdleConnsPerHost: 100, IdleConnTimeout: 90 * time.Second,
		}
	}
	if cfg.TLS != nil {
		u.Scheme = "https"
	}
	cfg.URL, cfg.Timeout = strings.TrimSuffix(u.String(), "/"), cmp.Or(cfg.Timeout, time.Minute)
	return &Client{cfg: cfg, http: &http.Client{Transport: cfg.Transport, CheckRedirect: redirect.Check}}, nil
}

// Close closes the idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// WithBuffer returns a client that shares c's connections and reads each response body into b,
// where it stays until the next request. Use it to get the exact JSON of a response, or to avoid
// an allocation per request. The returned client is not safe for concurrent use.
func (c *Client) WithBuffer(b *bytes.Buffer) *Client {
	return &Client{cfg: c.cfg, http: c.http, buffer: b}
}

// Path returns the path of a route below /api/v1, with each segment escaped and the query appended.
func Path(query url.Values, segments ...string) string {
	var b strings.Builder
	b.WriteString("/api/v1")
	for _, s := range segments {
		b.WriteString("/" + url.PathEscape(s))
	}
	if len(query) > 0 {
		b.WriteString("?" + query.Encode())
	}
	return b.String()
}

// Do sends a request to any route and returns the response body, or nil for 204 No Content. path
// starts with a slash; see [Path]. body is JSON, which is sent unchanged, or nil.
func (c *Client) Do(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	return c.send(ctx, method, path, "application/json", body)
}

func (c *Client) send(ctx context.Context, method, path, contentType string, body []byte) ([]byte, error) {
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.cfg.Timeout)
		defer cancel()
	}
	buffer := c.buffer
	if buffer == nil {
		buffer = new(bytes.Buffer)
	}
	buffer.Reset()
	r, err := c.newRequest(ctx, method, path, contentType, body)
	if err != nil {
		return nil, err
	}
	res, err := c.http.Do(r)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	buffer.Grow(int(min(max(res.ContentLength, 0), presizeBytesMax)) + bytes.MinRead)
	switch _, err := buffer.ReadFrom(io.LimitReader(res.Body, responseBytesMax+1)); {
	case err != nil:
		return nil, &url.Error{Op: method, URL: r.URL.Redacted(), Err: err}
	case buffer.Len() > responseBytesMax:
		return nil, fmt.Errorf("the response exceeds %d bytes; request fewer items", responseBytesMax)
	case res.StatusCode == http.StatusNoContent:
		return nil, nil
	case res.StatusCode >= http.StatusMultipleChoices:
		return nil, newError(res, buffer.Bytes())
	}
	return buffer.Bytes(), nil
}

func (c *Client) newRequest(ctx context.Context, method, path, contentType string, body []byte) (*http.Request, error) {
	if !strings.HasPrefix(path, "/") { // it would become part of the host name
		return nil, fmt.Errorf("client: path %q must start with a slash", path)
	}
	r, err := http.NewRequestWithContext(ctx, method, c.cfg.URL+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if body != nil {
		r.Header.Set("Content-Type", contentType)
	}
	if c.cfg.UserAgent != "" {
		r.Header.Set("User-Agent", c.cfg.UserAgent)
	}
	if c.cfg.Token != "" {
		r.Header.Set("Authorization", "Bearer "+c.cfg.Token)
	} else if c.cfg.User != "" {
		r.SetBasicAuth(c.cfg.User, c.cfg.Password)
	}
	return r, nil
}

// call sends request as JSON, or no body if it is nil, and decodes the response. A 204 gives the
// zero T.
func call[T any](ctx context.Context, c *Client, method, path string, request any) (response T, err error) {
	var body []byte
	if request != nil {
		body, err = marshal(request)
		if err != nil {
			return response, fmt.Errorf("client: encode the request: %w", err)
		}
	}
	return decode[T](c.Do(ctx, method, path, body))
}

// marshal is json.Marshal without the escapes for HTML, which would change a raw value and its size.
func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

func decode[T any](body []byte, err error) (T, error) {
	var response, zero T
	if err != nil || body == nil {
		return zero, err
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return zero, fmt.Errorf("%w: %w", ErrBadResponse, err)
	}
	return response, nil
}
