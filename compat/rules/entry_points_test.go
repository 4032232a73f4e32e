//go:build long

package rules

import (
	"context"
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"queenmq/compat/internal/harness"
	"queenmq/queen/client"
)

// outcome is the result of a request, whatever its entry point.
type outcome string

const (
	done     outcome = "done"
	denied   outcome = "denied"
	conflict outcome = "conflict"
	notFound outcome = "not found"
	invalid  outcome = "invalid"
)

// operation is one request in the form of each entry point. An empty form means that the entry
// point does not offer it.
type operation struct {
	kafka   func(context.Context, *kadm.Client) error
	http    string   // METHOD PATH BODY, below /api/v1
	console []string // "METHOD PATH", then the names and values of the parameters
	cli     []string
}

// entryPoint sends an operation as the fixture's user, and returns what the user sees.
type entryPoint struct {
	offers func(operation) bool
	send   func(*fixture, operation) (outcome, string)
}

var entryPoints = map[string]entryPoint{
	"kafka":   {func(op operation) bool { return op.kafka != nil }, (*fixture).overKafka},
	"http":    {func(op operation) bool { return op.http != "" }, (*fixture).overHTTP},
	"console": {func(op operation) bool { return op.console != nil }, (*fixture).inConsole},
	"cli":     {func(op operation) bool { return op.cli != nil }, (*fixture).withCLI},
}

func (f *fixture) overKafka(op operation) (outcome, string) {
	err := op.kafka(f.ctx, kadm.NewClient(f.kafka(f.user)))
	if _, ok := errors.AsType[*kadm.AuthError](err); ok {
		return denied, err.Error()
	}
	for result, codes := range map[outcome][]error{
		done:     {nil},
		denied:   {kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed},
		conflict: {kerr.NonEmptyGroup, kerr.UnknownMemberID, kerr.TopicAlreadyExists},
		notFound: {kerr.GroupIDNotFound, kerr.UnknownTopicOrPartition},
		invalid:  {kerr.InvalidTopicException, kerr.InvalidPartitions, kerr.InvalidConfig, kerr.InvalidRequest, kerr.PolicyViolation},
	} {
		for _, code := range codes {
			if errors.Is(err, code) {
				return result, fmt.Sprint(err)
			}
		}
	}
	return "", err.Error()
}

var byStatus = map[int]outcome{200: done, 303: done, 400: invalid, 403: denied, 404: notFound, 409: conflict}

func (f *fixture) overHTTP(op operation) (outcome, string) {
	body, err := f.request(f.user, op.http)
	if refusal, ok := errors.AsType[*client.Error](err); ok {
		return byStatus[refusal.Status], refusal.Message
	}
	f.must(err)
	return done, body
}

func (f *fixture) inConsole(op operation) (outcome, string) {
	method, path, _ := strings.Cut(op.console[0], " ")
	form := url.Values{"csrf": {"token"}}
	for i := 1; i < len(op.console); i += 2 {
		form.Set(op.console[i], op.console[i+1])
	}
	target := url.URL{Scheme: "http", Host: f.broker.HTTP, Path: "/console" + path, RawQuery: form.Encode()}
	req, err := http.NewRequestWithContext(f.ctx, method, target.String(), strings.NewReader("csrf=token"))
	f.must(err)
	req.SetBasicAuth(f.user, password)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.AddCookie(&http.Cookie{Name: "queen_csrf" + target.Port(), Value: "token"})
	resp, err := http.DefaultTransport.RoundTrip(req)
	f.must(err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	f.must(err)
	_, content, _ := strings.Cut(string(page), "<main")
	return byStatus[resp.StatusCode], html.UnescapeString(content)
}

func (f *fixture) withCLI(op operation) (outcome, string) {
	cmd := exec.CommandContext(f.ctx, harness.Executable(f.t), op.cli...)
	cmd.Env = append(os.Environ(), "QUEEN_URL=http://"+f.broker.HTTP, "QUEEN_USER="+f.user, "QUEEN_PASSWORD="+password)
	out, err := cmd.CombinedOutput()
	if err == nil {
		return done, string(out)
	}
	if cmd.ProcessState.ExitCode() == 3 {
		return notFound, string(out)
	}
	for _, c := range []struct {
		text   string
		result outcome
	}{ // the CLI exits 1 for all of them
		{"not authorized", denied},
		{"is not empty", conflict},
		{"already exists", conflict},
		{"another kind of group", conflict},
		{"invalid ", invalid},
		{"must be", invalid},
		{"not allowed by the queue's policy", invalid},
	} {
		if strings.Contains(string(out), c.text) {
			return c.result, string(out)
		}
	}
	return "", string(out)
}
