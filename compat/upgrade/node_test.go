//go:build long

package upgrade

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"queenmq/compat/broker"
	"queenmq/compat/testkit/poll"
)

// node is a running broker, with clients for both protocols.
type node struct {
	*broker.Process
	migratedAt int // the length of its log once it had served requests after a migration beside it
}

// request sends one request to a route such as "GET /readyz", and decodes its JSON response.
func (n node) request(ctx context.Context, route, body string) (status int, doc any, err error) {
	method, path, _ := strings.Cut(route, " ")
	req, err := http.NewRequestWithContext(ctx, method, "http://"+n.HTTP+path, strings.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusNoContent {
		err = json.NewDecoder(resp.Body).Decode(&doc)
	}
	return resp.StatusCode, doc, err
}

// retry repeats a request while the status is 503, as clients do. Any other failure is an error.
func (n node) retry(ctx context.Context, route, body string) (any, error) {
	for deadline := time.Now().Add(timeout); ; <-time.After(100 * time.Millisecond) {
		status, doc, err := n.request(ctx, route, body)
		if status == http.StatusServiceUnavailable && time.Now().Before(deadline) {
			continue
		}
		if err == nil && (status >= 300 || at(doc, "success") == false || at(doc, 0, "success") == false) {
			err = fmt.Errorf("%s: status %d: %v", route, status, doc)
		}
		return doc, err
	}
}

func (n node) call(t *testing.T, route, body string) any {
	t.Helper()
	doc, err := n.retry(t.Context(), route, body)
	check(t, err)
	return doc
}

// at follows object keys and array indexes. It returns nil if one is missing.
func at(doc any, path ...any) any {
	for _, step := range path {
		object, _ := doc.(map[string]any)
		array, _ := doc.([]any)
		if i, ok := step.(int); ok && i < len(array) {
			doc = array[i]
		} else {
			doc = object[fmt.Sprint(step)]
		}
	}
	return doc
}

// pluck returns one field of each element of an array.
func pluck(array any, field string) (values []any) {
	elements, _ := array.([]any)
	for _, e := range elements {
		values = append(values, at(e, field))
	}
	return values
}

// pushBody has one message for each id, whose payload is the id.
func pushBody(queue string, ids ...string) string {
	items := make([]string, len(ids))
	for i, id := range ids {
		items[i] = fmt.Sprintf(`{"queue":%q,"transactionId":%q,"payload":%q}`, queue, id, id)
	}
	return `{"items":[` + strings.Join(items, ",") + `]}`
}

// push returns the status of each message.
func (n node) push(t *testing.T, queue string, ids ...string) []any {
	t.Helper()
	return pluck(n.call(t, "POST /api/v1/push", pushBody(queue, ids...)), "status")
}

// pop leases up to three messages.
func (n node) pop(t *testing.T, queue, group string) (messages any) {
	t.Helper()
	poll.Until(t, "a message in "+queue, func() bool {
		messages = at(n.call(t, "GET /api/v1/pop/queue/"+queue+"?batch=3&consumerGroup="+group, ""), "messages")
		return at(messages, 0) != nil
	})
	return messages
}

func ackBody(message any, status string) string {
	return fmt.Sprintf(`{"transactionId":%q,"partitionId":%q,"leaseId":%q,"consumerGroup":%q,"status":%q}`,
		at(message, "transactionId"), at(message, "partitionId"), at(message, "leaseId"), at(message, "consumerGroup"), status)
}

func (n node) ack(t *testing.T, message any, status string) any {
	t.Helper()
	return at(n.call(t, "POST /api/v1/ack", ackBody(message, status)), 0)
}

// kafka returns a client that bootstraps from this broker.
func (n node) kafka(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(n.Kafka), kgo.RecordDeliveryTimeout(timeout))...)
	check(t, err)
	t.Cleanup(client.Close)
	return client
}

// kcat runs kcat against the broker and returns its output.
func (n node) kcat(t *testing.T, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	out, err := run(ctx, ".", append([]string{"kcat", "-q", "-b", n.Kafka, "-m", "60", "-X", "check.crcs=true"}, args...)...)
	check(t, err)
	return out
}

// consume reads all of partition 0, with one line for each record in a kcat format.
func (n node) consume(t *testing.T, topic, format string) []string {
	t.Helper()
	out := n.kcat(t, "-C", "-e", "-X", "fetch.wait.max.ms=10", "-t", topic, "-p", "0", "-f", format+`\n`)
	return strings.Split(strings.TrimSuffix(out, "\n"), "\n")
}

// pinned returns a client that sends everything to this broker, whichever one leads. Its
// protocol versions identify topics by name and do not verify the broker's id.
func (n node) pinned(t *testing.T) *kgo.Client {
	t.Helper()
	return n.kafka(t, kgo.MaxVersions(kversion.V2_8_0()), kgo.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, n.Kafka)
	}))
}

// raw sends single requests without retries.
func (n node) raw(t *testing.T) *kgo.Broker {
	t.Helper()
	return n.pinned(t).SeedBrokers()[0]
}
