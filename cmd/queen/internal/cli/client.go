package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/loginflags"
	"queenmq/cmd/queen/internal/secret"
	"queenmq/queen/client"
	"queenmq/store/delay"
)

// clientFlags holds the flags shared by all HTTP commands. Their other flags deliberately
// have no environment variables, so that a forgotten variable cannot change a request.
type clientFlags struct {
	URL    string `env:"QUEEN_URL" name:"url" address:"url" default:"http://127.0.0.1:6632" placeholder:"URL" help:"Base URL or HOST:PORT of the broker's HTTP API (default: ${default})."`
	Output string `env:"QUEEN_OUTPUT" short:"o" default:"auto" enum:"auto,table,json" help:"Output format: ${enum}. auto prints a table on a terminal and JSON otherwise."`
	loginflags.Flags

	broker *client.Client // set by the first request
}

// requestTimeout limits a request, in addition to any long-poll wait.
const requestTimeout = time.Minute

// Validate checks that --url is an HTTP or HTTPS URL.
func (c *clientFlags) Validate() error { return validateURL("--url", c.URL) }

// urlList matches a list of URLs or of HOST:PORT. The Python and Node packages accept one in QUEEN_URL.
var urlList = regexp.MustCompile(`,\s*(https?://|[^,/@]+:\d+/?(,|$))`)

func validateURL(flag, value string) error {
	u, err := url.Parse(value)
	const form = "must be HOST:PORT or a URL such as http://127.0.0.1:6632"
	malformed := err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == ""
	switch {
	case urlList.MatchString(value):
		return errors.New(flag + " takes one URL, not a list, even if its value comes from the environment or a file; queen work, queen sink and queen mirror run take each further broker in a --fallback-url")
	// After an unencoded /, ? or #, the rest of a password would be sent to a wrong host as the path.
	case malformed && (strings.Contains(value, "@") || secret.In(value)), secret.In(value) && strings.Contains(u.EscapedPath()+u.RawQuery+u.EscapedFragment(), "@"):
		return errors.New(flag + " " + form + "; percent-encode special characters in its password (@ as %40, / as %2F, % as %25), or use QUEEN_USER and QUEEN_PASSWORD")
	case malformed:
		return fmt.Errorf("%s is %q, %s", flag, value, form)
	}
	return nil
}

// shownURL returns the validated --url without its credentials.
func (c *clientFlags) shownURL() string {
	u, _ := url.Parse(c.URL)
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
}

// call runs requests and returns the body of the last response. It adds advice and an exit code
// to their error.
func (c *clientFlags) call(env *command.Env, requests func(*client.Client) error) ([]byte, error) {
	if err := c.connect(env); err != nil {
		return nil, err
	}
	var last bytes.Buffer
	err := requests(c.broker.WithBuffer(&last))
	if refusal, ok := errors.AsType[*client.Error](err); ok {
		return last.Bytes(), explainRefusal(refusal, last.Bytes())
	}
	if failure, ok := errors.AsType[*url.Error](err); ok {
		return nil, c.unreachable(env.Ctx, failure.Err)
	}
	if errors.Is(err, client.ErrBadResponse) && !json.Valid(last.Bytes()) {
		return nil, fmt.Errorf("the response from %s is not JSON; check that --url points to a broker's HTTP API", c.shownURL())
	}
	return last.Bytes(), err
}

// report runs requests and prints their table, or the last response as JSON, according to --output.
func (c *clientFlags) report(env *command.Env, requests func(*client.Client) (*table, error)) error {
	var t *table
	response, err := c.call(env, func(broker *client.Client) (err error) {
		t, err = requests(broker)
		return err
	})
	// JSON output passes a response on, even if this version cannot decode it.
	if err != nil && (!errors.Is(err, client.ErrBadResponse) || !c.wantsJSON(env)) {
		return err
	}
	return c.show(env, response, t)
}

// post sends JSON to a route that has no method in package client, and decodes the response into
// v. wait is the long-poll time. Above a quota, it pauses and sends the request again.
func (c *clientFlags) post(env *command.Env, route string, body []byte, wait time.Duration, v any) error {
	_, err := c.call(env, func(broker *client.Client) error {
		response, err := withinQuota(env.Ctx, func() ([]byte, error) {
			ctx, cancel := context.WithTimeout(env.Ctx, wait+requestTimeout)
			defer cancel()
			return broker.Do(ctx, "POST", client.Path(nil, route), body)
		})
		if err != nil {
			return err
		}
		return decodeResponse(response, v)
	})
	return err
}

// withinQuota repeats a request until it is not refused for a quota, or ctx ends.
func withinQuota[T any](ctx context.Context, request func() (T, error)) (T, error) {
	for {
		response, err := request()
		refusal, ok := errors.AsType[*client.Error](err)
		if !ok || refusal.Code != "quota_exceeded" {
			return response, err
		}
		delay.Sleep(ctx, max(time.Second, refusal.RetryAfter))
		if ctx.Err() != nil {
			return response, err
		}
	}
}

// unreachable returns the error for a request that got no response.
func (c *clientFlags) unreachable(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return command.Exit(command.ExitFailed, errors.New("interrupted; the request may have taken effect"))
	}
	if explained := tlsFailure(err); explained != nil {
		return explained
	}
	fix := "check that the broker is running, and that --url or QUEEN_URL names its HTTP port (6632 by default), not its Kafka port"
	if network, ok := errors.AsType[*net.OpError](err); ok && network.Op == "dial" {
		fix = "start a broker with queen serve, or set --url or QUEEN_URL"
	}
	return command.Exit(command.ExitRetry, fmt.Errorf("no response from %s: %w; %s", c.shownURL(), err, fix))
}

const loginFix = "set QUEEN_USER and QUEEN_PASSWORD, or --token-file"

// fixes maps API error codes, and the causes that refine them, to advice for the user.
var fixes = map[string]string{
	"unauthorized":      loginFix,
	"login_required":    loginFix,
	"only_timers":       "see them with queen timer list QUEUE, or create it now with queen queue set or queen topic create",
	"forbidden":         "an administrator can find the cause with queen acl check, and change it with queen acl allow or queen acl remove",
	"quota_exceeded":    "see the quotas with queen quota list",
	"unknown_user":      "list the users with queen user list",
	"user_exists":       "change its password with queen user password",
	"unknown_queue":     "list the queues with queen queue list",
	"unknown_partition": "list the partitions with queen queue partitions",
	"unknown_group":     "list the groups with queen group list",
	"unknown_subject":   "list the subjects with queen schema list --deleted",
	"unknown_version":   "list the versions with queen schema list SUBJECT --deleted",
	"group_not_empty":   "see who is consuming with queen group describe, or add --force",
	"not_coordinator":   "retry the command; queen group get shows the offsets without the coordinator",
	"no_such_route":     "check that --url has no extra path and that the broker is not older than this client (GET /health shows its version)",
	"outcome_unknown":   "the request may have taken effect: retry the command, with the same --id for a push",
	"unavailable":       "nothing was changed: retry the command",
	"timed_out":         "retry the command",
	"overloaded":        "retry the command later",
	"closing":           "retry the command",
	"storage_full":      "delete unused queues (queen queue delete), or raise --max-storage or give PostgreSQL more disk space",
	"message_too_large": "see maxMessageBytes in queen queue get",
}

// notFoundCodes are the API error codes for something that a command names and that does not exist.
var notFoundCodes = []string{"unknown_queue", "unknown_partition", "unknown_group", "unknown_user", "unknown_subject", "unknown_version"}

// explainRefusal adds advice and an exit code to an error response.
func explainRefusal(refusal *client.Error, response []byte) error {
	switch {
	case refusal.Message == "" && bytes.Contains(response, []byte("HTTP request to an HTTPS server")): // from net/http, without a code
		return errors.New("the broker uses TLS on this port; start --url with https://")
	case refusal.Message == "" && refusal.Status >= http.StatusBadGateway && refusal.Status <= http.StatusGatewayTimeout:
		const fix = "check that a broker is running, and retry the command; a write may have taken effect, so repeat a push with the same --id"
		return command.Exit(command.ExitRetry, fmt.Errorf("%w from a proxy, which got no response from a broker; %s", refusal, fix))
	case refusal.Message == "":
		return fmt.Errorf("%w; check that --url points to a broker's HTTP API", refusal)
	}
	var err error = refusal
	if fix := cmp.Or(fixes[refusal.Cause], fixes[refusal.Code]); fix != "" {
		err = fmt.Errorf("%w; %s", refusal, fix)
	}
	if refusal.Status == http.StatusServiceUnavailable || refusal.Status == http.StatusTooManyRequests {
		return command.Exit(command.ExitRetry, err)
	}
	// A script may take ExitNotFound for "already gone", which is wrong if a timer will create the queue or the job.
	if slices.Contains(notFoundCodes, refusal.Code) && !refusal.PendingTimer && refusal.Cause != "only_timers" {
		return command.Exit(command.ExitNotFound, err)
	}
	return err
}

// afterChanges turns ExitNotFound into ExitFailed, for a command that may have done part of its work.
func afterChanges(err error) error {
	if exit, ok := errors.AsType[*command.ExitError](err); ok && exit.Code == command.ExitNotFound {
		return command.Exit(command.ExitFailed, err)
	}
	return err
}

// decodeResponse decodes a response body into v.
func decodeResponse(response []byte, v any) error {
	if err := json.Unmarshal(response, v); err != nil {
		return fmt.Errorf("%w: %w", client.ErrBadResponse, err)
	}
	return nil
}

// jsonObject builds a JSON object field by field. Unlike json.Marshal, it preserves raw
// values byte for byte.
type jsonObject struct{ b []byte }

func (o *jsonObject) raw(name string, value []byte) {
	if o.b == nil {
		o.b = append(o.b, '{')
	} else {
		o.b = append(o.b, ',')
	}
	o.b = append(o.b, quote(name)...)
	o.b = append(o.b, ':')
	o.b = append(o.b, value...)
}

// text adds a string field unless value is empty.
func (o *jsonObject) text(name, value string) {
	if value != "" {
		o.raw(name, quote(value))
	}
}

func (o *jsonObject) end() []byte {
	if o.b == nil {
		return []byte("{}")
	}
	return append(o.b, '}')
}

func quote(s string) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(s) // encoding a string cannot fail
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}
