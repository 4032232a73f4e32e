//go:build long

package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
	"queenmq/compat/testkit/proxy"
	"queenmq/queen/api"
)

// pair is a preferred broker whose database connections can fail, and a healthy broker that runs PostgreSQL.
type pair struct {
	*testing.T
	ctx             context.Context
	home            string
	faulty, healthy *broker.Process

	delay     atomic.Int64 // of each message from the faulty broker to PostgreSQL
	refused   atomic.Bool
	onCall    atomic.Pointer[func(string)] // gets each of those messages before it is passed on
	dropsSync atomic.Bool                  // the next call that contains "silent" arrives without its Sync, and its connection stays open
}

func openPair(t *testing.T, faultyArgs, healthyArgs []string) *pair {
	p := &pair{T: t, ctx: harness.Within(t, 4*time.Minute), home: broker.TempDataDir(t)}
	p.healthy = harness.Start(t, broker.Config{DataDir: p.home, Env: bucketEnv, Args: append(healthyArgs, "--broker-id=2")})
	pg, err := broker.Postgres(p.home)
	p.must(err)
	link := proxy.TCP(t, proxy.To("unix", pg.Socket(), func(client, server net.Conn) {
		ended := make(chan struct{})
		go func() { proxy.Copy(client, server, nil); close(ended) }()
		proxy.Copy(server, client, func(data []byte) bool {
			<-time.After(time.Duration(p.delay.Load()))
			if onCall := p.onCall.Load(); onCall != nil {
				(*onCall)(string(data))
			}
			if strings.Contains(string(data), "silent") && p.dropsSync.CompareAndSwap(true, false) {
				_, _ = server.Write(data[:len(data)-len("S\x00\x00\x00\x04")])
				select {
				case <-ended:
				case <-t.Context().Done():
				}
				return false
			}
			return !p.refused.Load()
		})
	}))
	p.faulty = harness.Start(t, broker.Config{
		DataDir: broker.TempDataDir(t), DatabaseURL: pg.URLAt(link.Addr().String()), Env: bucketEnv, Args: append(faultyArgs, "--broker-id=1"),
	})
	p.awaitStates(p.faulty, "serving serving")
	p.awaitStates(p.healthy, "serving serving")
	harness.Call(p.ctx, t, p.healthy, "POST", "/api/v1/resources/queues/t", fields{"partitions": 1}, nil, 201)
	return p
}

func (p *pair) must(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

// awaitStates waits for the states and causes of the live brokers, as one of them sees them.
func (p *pair) awaitStates(at *broker.Process, want string) {
	p.Helper()
	poll.NoError(p, want, func() error {
		_, body, err := harness.Try(p.ctx, at, "GET", "/status", nil)
		var status api.BrokerStatus
		_ = json.Unmarshal(body, &status)
		var got []string
		for _, b := range status.Brokers {
			got = append(got, strings.TrimSuffix(b.State+":"+b.Cause, ":"))
		}
		if err == nil && strings.Join(got, " ") != want {
			err = fmt.Errorf("the states are %q", got)
		}
		return err
	})
}

func (p *pair) awaitText(at *broker.Process, path, want string) {
	p.Helper()
	poll.Until(p, path+" shows "+want, func() bool {
		_, body, _ := harness.Try(p.ctx, at, "GET", path, nil)
		return strings.Contains(string(body), want)
	})
}

// producerAt returns a function that sends a value once, without idempotence, to one broker.
func (p *pair) producerAt(at *broker.Process) func(value string) error {
	cl, err := kgo.NewClient(append(transport{}.onlyAt(at.Kafka), kgo.DefaultProduceTopic("t"), kgo.DisableIdempotentWrite(), kgo.RecordRetries(0),
		kgo.ProduceRequestTimeout(time.Minute), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	p.must(err)
	p.Cleanup(cl.Close)
	return func(value string) error { return cl.ProduceSync(p.ctx, kgo.StringRecord(value)).FirstErr() }
}

func TestAResumedBrokerRunsNoRequestFromBeforeItWasDropped(t *testing.T) {
	t.Parallel()
	p := openPair(t, nil, nil)
	dial := func(addr string) net.Conn {
		c, err := net.Dial("tcp", addr)
		p.must(err)
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	produce := p.producerAt(p.healthy)
	p.must(produce("created"))
	requests := map[string][]byte{p.faulty.HTTP: pushRequest("paid"), p.faulty.Kafka: produceFrame("t", "paid")}

	// Each request is on a connection that the broker has accepted, on one that it has not, and on one that is slow.
	unread, slow := map[net.Conn][]byte{}, map[net.Conn][]byte{}
	for addr, request := range requests {
		unread[dial(addr)], slow[dial(addr)] = request, request
	}
	for c, request := range slow {
		_, _ = c.Write(request[:len(request)-1])
	}
	p.awaitStates(p.faulty, "serving serving")
	p.must(p.faulty.Signal(syscall.SIGSTOP))
	p.awaitStates(p.healthy, "serving")
	for addr, request := range requests {
		unread[dial(addr)] = request
	}
	for c, request := range unread {
		_, _ = c.Write(request)
	}
	p.must(produce("paid"))
	p.must(produce("shipped"))
	p.must(p.faulty.Signal(syscall.SIGCONT))
	p.awaitStates(p.healthy, "serving serving")
	for c, request := range slow {
		_, _ = c.Write(request[len(request)-1:])
		_, _ = c.Read(make([]byte, 1))
	}

	c := dial(p.faulty.Kafka)
	_, _ = c.Write(produceFrame("t", "delivered"))
	_, err := io.ReadFull(c, make([]byte, 4))
	p.must(err)
	p.wantLog("created paid shipped delivered")
}

// pushRequest encodes an HTTP request that pushes a text to the queue t.
func pushRequest(value string) []byte {
	body := `{"items":[{"queue":"t","payload":"` + value + `"}]}`
	return fmt.Appendf(nil, "POST /api/v1/push HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
}

// produceFrame encodes a Produce request with one record.
func produceFrame(topic, value string) []byte {
	record := kmsg.Record{Value: []byte(value)}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	batch := kmsg.RecordBatch{Magic: 2, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1, Records: record.AppendTo(nil)}
	encoded := batch.AppendTo(nil)
	batch.Length, batch.CRC = int32(len(encoded)-12), int32(crc32.Checksum(encoded[21:], crc32.MakeTable(crc32.Castagnoli)))
	return kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.AppendTo(nil)}}},
	}}, 1)
}

// awaitOtherPreferred checks that the healthy broker serves the faulty one's pushes, and publishes the outbox.
func (p *pair) awaitOtherPreferred() {
	p.awaitText(p.healthy, "/api/v1/status/queues/t", `"preferredBroker":2`)
	poll.Until(p, "a push is forwarded", func() bool {
		_, _, _ = harness.Try(p.ctx, p.faulty, http.MethodPost, "/api/v1/push", pushOf("t", "0", "a"))
		_, metrics, _ := harness.Try(p.ctx, p.faulty, "GET", "/metrics", nil)
		return regexp.MustCompile(`queen_http_forwarded_total [1-9]`).Match(metrics)
	})
	_, err := harness.Database(p.ctx, p.T, p.home).Exec(p.ctx, `SELECT queen.push('t', '1'::jsonb)`)
	p.must(err)
	p.awaitText(p.healthy, "/metrics", "queen_outbox_published_total 1")
}
