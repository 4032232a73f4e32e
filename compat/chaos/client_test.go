//go:build long

package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/queen/client"
)

// fields is a JSON object.
type fields = map[string]any

// received is a message in an HTTP response.
type received struct {
	position
	TransactionID, PartitionID, LeaseID, ConsumerGroup string
	FailedAt                                           time.Time
}

// requestTimeout is the time after which a client gives up on a response.
const requestTimeout = 15 * time.Second

// decode reads a successful response into a value, which may be nil. For a push in which only some items
// have failed, it reads their results.
func decode(path string, status int, text []byte, response any) error {
	switch {
	case status == http.StatusUnprocessableEntity && response != nil:
		return json.Unmarshal(text, &struct{ Items any }{response})
	case status >= http.StatusMultipleChoices:
		return fmt.Errorf("%s: status %d: %s", path, status, text)
	case response == nil || status == http.StatusNoContent:
		return nil
	}
	return json.Unmarshal(text, response)
}

// callJSON sends one request through a broker's proxy.
func callJSON(ctx context.Context, method string, n *Node, path string, body, response any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	status, text, err := n.send(ctx, n.HTTP.Addr(), method, path, body)
	if err != nil {
		return err
	}
	return decode(path, status, text, response)
}

func (s *scenario) anyNode(r *rand.Rand) *Node { return s.site.Nodes[r.IntN(len(s.site.Nodes))] }

// isRetriable is true for a broker's 503, and for a load balancer's reports of a lost request or response.
func isRetriable(status int) bool {
	return status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout || status == http.StatusRequestTimeout
}

// ask retries a request at any broker while the response is lost or retriable. again
// reports that an earlier attempt may have taken effect.
func (s *scenario) ask(method, path string, body any) (status int, text []byte, again bool, err error) {
	for r := s.random(); ; again = true {
		ctx, cancel := context.WithTimeout(s.ctx, requestTimeout)
		status, text, err = s.site.send(ctx, s.anyNode(r).HTTP.Addr(), method, path, body)
		cancel()
		if err == nil && !isRetriable(status) {
			return status, text, again, nil
		}
		if !wait(s.ctx, r, 100*time.Millisecond) {
			return 0, nil, again, fmt.Errorf("%s %s: %w; the last response was %d %s", method, path, errors.Join(s.ctx.Err(), err), status, text)
		}
	}
}

// call is ask for a request that must succeed.
func (s *scenario) call(method, path string, body, response any) error {
	status, text, _, err := s.ask(method, path, body)
	if err != nil {
		return err
	}
	return decode(path, status, text, response)
}

// position is where a message is stored.
type position struct {
	Partition string
	Offset    int64
}

// pushOf returns the body of a push of one message, whose payload is its id. If partition is empty,
// the broker chooses one.
func pushOf(queue, partition, id string) fields {
	item := fields{"queue": queue, "transactionId": id, "payload": id}
	if partition != "" {
		item["partition"] = partition
	}
	return fields{"items": []fields{item}}
}

func (s *scenario) push(queue, partition, id string) (position, error) {
	var results [1]position
	err := s.call(http.MethodPost, "push", pushOf(queue, partition, id), &results)
	return results[0], err
}

// pop leases messages briefly. query holds further parameters.
func (s *scenario) pop(queue, group, query string) ([]received, error) {
	var popped struct{ Messages []received }
	err := s.call(http.MethodPost, popPath(queue, group, query)+s.leaseParameter(time.Second), nil, &popped)
	return popped.Messages, err
}

func popPath(queue, group, query string) string {
	return fmt.Sprintf("pop/queue/%s?consumerGroup=%s&partitions=16&wait=true&timeout=500%s", queue, group, query)
}

// ack acknowledges messages. Those whose lease has expired are delivered again.
func (s *scenario) ack(status string, messages []received) error {
	if len(messages) == 0 {
		return nil
	}
	var acks []fields
	for _, m := range messages {
		acks = append(acks, fields{"transactionId": m.TransactionID, "partitionId": m.PartitionID, "leaseId": m.LeaseID, "status": status})
	}
	return s.call(http.MethodPost, "ack/batch", fields{"consumerGroup": messages[0].ConsumerGroup, "acknowledgments": acks}, nil)
}

// deadLetters lists all dead letters of a queue.
func deadLetters[T any](s *scenario, queue string) (all []T, _ error) {
	for {
		var page struct{ Messages []T }
		err := s.call(http.MethodGet, fmt.Sprintf("dlq?queue=%s&limit=500&offset=%d", queue, len(all)), nil, &page)
		all = append(all, page.Messages...)
		if err != nil || len(page.Messages) == 0 {
			return all, err
		}
	}
}

// createTopic creates a topic with Kafka configs and queue options.
func (s *scenario) createTopic(name string, partitions int, configs, options fields) {
	s.Helper()
	// Unless a workload chooses otherwise, it takes the fast paths of partition scope, and its checker expects prompt retries.
	allConfigs, allOptions := fields{"queen.dedup.scope": "partition"}, fields{"retryLimit": 3, "retryDelay": 0, "maxDeliveries": 0}
	maps.Copy(allConfigs, configs)
	maps.Copy(allOptions, options)
	status, text, again, err := s.ask(http.MethodPost, "resources/queues/"+name, fields{"partitions": partitions, "configs": allConfigs})
	s.must(err)
	if !again || status != http.StatusConflict { // a retry may find the topic
		s.must(decode("create "+name, status, text, nil))
	}
	s.must(s.call(http.MethodPost, "configure", fields{"queue": name, "mode": "merge", "options": allOptions}, nil))
}

// url returns the base URL of a broker's proxy, for package client and the queen commands. Both
// switch to HTTPS when they have a CA.
func (n *Node) url() string { return "http://" + n.HTTP.Addr() }

// clientConfig returns the TLS settings and credentials for package client.
func (t transport) clientConfig() client.Config {
	if t.login == nil {
		return client.Config{}
	}
	return client.Config{TLS: t.login.TLS.Clone(), User: t.login.User, Password: t.login.Password}
}

// runWorker runs a Go worker until ctx ends.
func (s *scenario) runWorker(ctx context.Context, cfg client.WorkerConfig, handle func(context.Context, *client.Job) error) error {
	cfg.Client, cfg.ShutdownTimeout, cfg.Logger = s.site.clientConfig(), time.Millisecond, slog.New(slog.DiscardHandler)
	worker, err := client.NewWorker(cfg, handle)
	if err != nil {
		return err
	}
	return worker.Run(ctx)
}

// command prepares a queen command that is a client of the brokers.
func (s *scenario) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, s.binary, args...)
	cmd.Env = append(os.Environ(), s.clientEnv...)
	return cmd
}

// kafka returns a client that is closed when the test ends.
func (s *scenario) kafka(opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(s.site.kafkaOptions(
		kgo.SeedBrokers(s.bootstrap...), kgo.WithContext(s.ctx), kgo.MetadataMinAge(250*time.Millisecond),
		kgo.AlwaysRetryEOF(), // the proxy of a stopped broker accepts connections and closes them
	), opts...)...)
	s.must(err)
	s.Cleanup(cl.Close)
	return cl
}

// readTopics returns the committed records that topics hold now. It waits for open transactions to end.
func (s *scenario) readTopics(topics ...string) (records []*kgo.Record, _ error) {
	ctx, cancel := context.WithTimeout(s.ctx, progressTimeout)
	defer cancel()
	cl, err := kgo.NewClient(append(s.site.onlyAt(s.anyNode(s.random()).Kafka.Addr()), kgo.ConsumeTopics(topics...), kgo.FetchMaxWait(200*time.Millisecond),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())...)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	starts, startErr := kadm.NewClient(cl).ListStartOffsets(ctx, topics...)
	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, topics...)
	if err := errors.Join(err, startErr, starts.Error(), ends.Error()); err != nil {
		return nil, err
	}
	unread := map[string]bool{}
	ends.Each(func(end kadm.ListedOffset) {
		if end.Offset > starts[end.Topic][end.Partition].Offset {
			unread[partition(end.Topic, end.Partition)] = true
		}
	})
	for len(unread) > 0 {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("the ends of %v were not delivered", unread)
		}
		for r := range cl.PollFetches(ctx).RecordsAll() {
			if !r.Attrs.IsControl() {
				records = append(records, r)
			}
			if r.Offset+1 >= ends[r.Topic][r.Partition].Offset {
				delete(unread, partition(r.Topic, r.Partition))
			}
		}
	}
	return records, nil
}

// exec runs statements, each in its own transaction.
func (s *scenario) exec(statements ...string) error {
	conn, err := s.site.connect(s.ctx)
	if err != nil {
		return err
	}
	defer conn.Close(s.ctx)
	for i := 0; err == nil && i < len(statements); i++ {
		_, err = conn.Exec(s.ctx, statements[i])
	}
	return err
}

func (s *scenario) queryInt(sql string, args ...any) (n int, _ error) {
	conn, err := s.site.connect(s.ctx)
	if err != nil {
		return 0, err
	}
	defer conn.Close(s.ctx)
	err = conn.QueryRow(s.ctx, sql, args...).Scan(&n)
	return n, err
}

// written returns a function that sums the end offsets of the queues that match a LIKE pattern.
func (s *scenario) written(pattern string) func() int {
	return func() (n int) {
		s.report(pattern, s.eventually(func() (err error) {
			n, err = s.queryInt(`SELECT COALESCE(sum(end_offset), 0) FROM queen.partition_info WHERE queue LIKE $1`, pattern)
			return err
		}))
		return n
	}
}
