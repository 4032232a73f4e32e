// Package schemaclient calls Confluent's REST API, at Queen or at another schema registry. Unlike franz-go's
// client, it has Queen's additions to that API, and keeps the parts of rules and configs that it does not know.
package schemaclient

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"queenmq/queen/client"
	"queenmq/queen/redirect"
	"queenmq/store/delay"
)

const (
	responseBytesMax = 64 << 20
	parallelRequests = 4
	firstPause       = 250 * time.Millisecond
	pauseMax         = time.Minute
)

// Client sends requests to one registry. It is safe for concurrent use.
type Client struct {
	// Retries is how often a request is repeated after a temporary error or a lost connection.
	Retries int

	cfg  client.Config
	http *http.Client
}

// New returns a client of the API at cfg.URL.
func New(cfg client.Config) *Client {
	cfg.URL = strings.TrimRight(cfg.URL, "/")
	if rest, plain := strings.CutPrefix(cfg.URL, "http:"); plain && cfg.TLS != nil {
		cfg.URL = "https:" + rest
	}
	return &Client{cfg: cfg, http: &http.Client{
		Timeout:       cfg.Timeout,
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: cfg.TLS, MaxIdleConnsPerHost: parallelRequests},
		CheckRedirect: redirect.Check,
	}}
}

// Close closes the idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Path escapes and joins segments. It leaves out Global.
func Path(segments ...string) (path string) {
	for _, s := range segments {
		if s != Global {
			path += "/" + strings.ReplaceAll(url.PathEscape(s), "+", "%2B") // some servers read a plus as a space
		}
	}
	return path
}

// Path returns the path of a version, or of the subject if Number is 0.
func (k Key) Path() string {
	switch k.Number {
	case 0:
		return Path("subjects", k.Subject)
	case Latest:
		return Path("subjects", k.Subject, "versions", "latest")
	}
	return Path("subjects", k.Subject, "versions", strconv.Itoa(k.Number))
}

// Get is Do for a GET.
func (c *Client) Get(ctx context.Context, path string, response any) error {
	return c.Do(ctx, http.MethodGet, path, nil, response)
}

// Do sends request as JSON, and decodes the response. Either may be nil.
func (c *Client) Do(ctx context.Context, method, path string, request, response any) error {
	var body bytes.Buffer
	if request != nil {
		encoder := json.NewEncoder(&body)
		encoder.SetEscapeHTML(false)
		if err := encoder.Encode(request); err != nil {
			return err
		}
	}
	for attempt := 0; ; attempt++ {
		err := c.send(ctx, method, path, body.Bytes(), response)
		pause, temporary := retryPause(err, attempt)
		if !temporary || attempt == c.Retries || ctx.Err() != nil {
			return err
		}
		delay.Sleep(ctx, min(pause, pauseMax))
	}
}

// retryPause returns the time to wait after an error. A refused first connection is final, because the address is probably wrong.
func retryPause(err error, attempt int) (_ time.Duration, temporary bool) {
	pause := firstPause << attempt
	if refusal, ok := errors.AsType[*Error](err); ok {
		if seconds, err := strconv.ParseUint(refusal.retryAfter, 10, 16); err == nil {
			pause = time.Duration(seconds) * time.Second
		}
		return pause, refusal.Temporary()
	}
	lost := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
	return pause, lost || attempt > 0 && errors.Is(err, syscall.ECONNREFUSED)
}

func (c *Client) send(ctx context.Context, method, path string, body []byte, response any) error {
	req, err := http.NewRequestWithContext(ctx, method, c.cfg.URL+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("User-Agent", c.cfg.UserAgent)
	req.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	req.Header.Set("Confluent-Accept-Unknown-Properties", "true") // asks Confluent's registry for GUIDs
	if c.cfg.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.cfg.Token)
	} else if c.cfg.User != "" {
		req.SetBasicAuth(c.cfg.User, c.cfg.Password)
	}
	res, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	switch text, err := io.ReadAll(http.MaxBytesReader(nil, res.Body, responseBytesMax)); {
	case err != nil:
		return &url.Error{Op: method, URL: path, Err: err}
	case res.StatusCode/100 == 3:
		return &Error{Status: res.StatusCode, Message: redirect.Describe(res)}
	case res.StatusCode >= http.StatusBadRequest:
		refusal := &Error{Status: res.StatusCode, Body: text, retryAfter: res.Header.Get("Retry-After")}
		_ = json.Unmarshal(text, refusal) // a proxy sends other bodies
		return refusal
	case !json.Valid(text), response != nil && json.Unmarshal(text, response) != nil:
		return ErrBadResponse
	}
	return nil
}

// Settings returns the config and the mode at Queen that apply to a subject. With own, it leaves out the inherited fields.
func (c *Client) Settings(ctx context.Context, subject string, own bool) (Settings, error) {
	settings := Settings{}
	for _, route := range []string{"config", "mode"} {
		if err := c.Get(ctx, Path(route, subject)+"?defaultToGlobal=true&own="+strconv.FormatBool(own), &settings); err != nil {
			return nil, err
		}
	}
	return settings, nil
}

// Map calls request for a few items at a time, and returns the results in the order of the items. It stops at the first error.
func Map[T, R any](ctx context.Context, items []T, request func(context.Context, T) (R, error)) ([]R, error) {
	results := make([]R, len(items))
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(parallelRequests)
	for i := 0; i < len(items) && running.Err() == nil; i++ {
		group.Go(func() (err error) {
			results[i], err = request(running, items[i])
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return results, ctx.Err()
}
