//go:build long

package main

import (
	"encoding/json"
	"fmt"
	"html"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/queen/api"
	"queenmq/queen/broker"
)

// operator runs one sequence of commands on one queue.
type operator struct {
	*testing.T
	rand    *rand.Rand
	db      *pgxpool.Pool
	brokers []*broker.Broker
	broker  *broker.Broker // serves the current step
	name    string
	q       modelQueue
	program settings // the options that the application declares
}

func anyOf[T any](o *operator, values ...T) T { return values[o.rand.IntN(len(values))] }

func (o *operator) must(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

func (o *operator) wantOutcome(accepted, want bool, response string) {
	o.Helper()
	if accepted != want {
		o.Fatalf("accepted is %t, want %t: %s", accepted, want, response)
	}
}

// group returns the name of a group of the model. A Kafka group's name is the same in all queues, so each sequence has its own.
func (o *operator) group(name string) string {
	if name == "stream" {
		return o.name + "-" + name
	}
	return name
}

func (s settings) arguments() (args []string) {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		args = append(args, name+"="+s[name])
	}
	return args
}

func (s settings) json() []byte {
	object := map[string]any{}
	for name, value := range s {
		switch {
		case json.Valid([]byte(value)):
			object[name] = json.RawMessage(value)
		case strings.HasSuffix(name, "Groups"):
			object[name] = strings.Split(value, ",")
		default:
			object[name] = value
		}
	}
	text, _ := json.Marshal(object)
	return text
}

func (o *operator) cli(stdin string, args ...string) (code int, stdout, stderr string) {
	code, stdout, stderr = runQueenWithStdin(stdin, append(slices.Clone(args), "--url", o.broker.HTTPURL())...)
	o.Logf("queen %s: %d %s", strings.Join(args, " "), code, stderr)
	return code, stdout, stderr
}

func (o *operator) tryCLI(args ...string) (accepted bool, stderr string) {
	code, _, stderr := o.cli("", args...)
	return code == 0, stderr
}

func (o *operator) mustCLI(args ...string) string {
	o.Helper()
	code, stdout, stderr := o.cli("", args...)
	o.wantOutcome(code == 0, true, stderr)
	return stdout
}

func (o *operator) send(req *http.Request, err error) (accepted bool, body string) {
	o.must(err)
	response, err := http.DefaultTransport.RoundTrip(req)
	o.must(err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	o.must(err)
	return response.StatusCode < http.StatusBadRequest, string(text)
}

// tryHTTP returns the response, or the code and the text of its error.
func (o *operator) tryHTTP(method, path, body string) (accepted bool, text string) {
	accepted, text = o.send(http.NewRequestWithContext(o.Context(), method, o.broker.HTTPURL()+"/api/v1/"+path, strings.NewReader(body)))
	if !accepted {
		var refusal struct{ Code, Error string }
		o.must(json.Unmarshal([]byte(text), &refusal))
		text = refusal.Code + " " + refusal.Error
	}
	if method != http.MethodGet {
		o.Logf("%s %s %s: %t", method, path, body, accepted)
	}
	return accepted, text
}

func (o *operator) mustHTTP(method, path, body string, into any) {
	o.Helper()
	accepted, text := o.tryHTTP(method, path, body)
	o.wantOutcome(accepted, true, text)
	if into != nil {
		o.must(json.Unmarshal([]byte(text), into))
	}
}

var htmlTag = regexp.MustCompile(`<[^>]*>`)

// tryConsole sends a form, whose fields are given as names and values. It returns the text of the page.
func (o *operator) tryConsole(path string, fields ...string) (accepted bool, text string) {
	form := url.Values{"csrf": {"token"}}
	for field := range slices.Chunk(fields, 2) {
		form.Set(field[0], field[1])
	}
	target := fmt.Sprint(o.broker.HTTPURL(), "/console", path, "?topic=", o.name)
	req, err := http.NewRequestWithContext(o.Context(), http.MethodPost, target, strings.NewReader(form.Encode()))
	o.must(err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.AddCookie(&http.Cookie{Name: "queen_csrf" + req.URL.Port(), Value: "token"})
	accepted, text = o.send(req, nil)
	o.Logf("console %s %q: %t", path, fields, accepted)
	return accepted, html.UnescapeString(htmlTag.ReplaceAllString(text, "\n"))
}

func (o *operator) kafka(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(o.broker.KafkaAddr()))...)
	o.must(err)
	o.Cleanup(client.Close)
	return client
}

func (o *operator) exec(sql string, args ...any) {
	o.Helper()
	_, err := o.db.Exec(o.Context(), sql, args...)
	o.must(err)
}

// partitions returns the queue's partitions by number, or none if it is missing.
func (o *operator) partitions() []api.Partition {
	var page api.PartitionPage
	if exists, text := o.tryHTTP("GET", "resources/queues/"+o.name+"/partitions", ""); exists {
		o.must(json.Unmarshal([]byte(text), &page))
	}
	return page.Partitions
}
