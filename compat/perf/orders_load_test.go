//go:build bench

package perf

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/internal/harness"
)

const (
	orderClients    = 32
	orderSessions   = 16 // their connections to PostgreSQL, which must leave the brokers theirs
	fixedPartitions = 64
)

// orderLoad sends one message per order to a queue. Its clients are spread over the brokers of each list.
type orderLoad struct {
	*finishedSite
	pushAt, popAt []*site
	queue         string
	fixed         bool // the orders share 64 partitions
}

var orderSerial atomic.Int64

// partitionSQL names the partition of order n in SQL.
func (l orderLoad) partitionSQL() string {
	if l.fixed {
		return fmt.Sprint(`'new-' || n % `, fixedPartitions)
	}
	return `'new-' || n`
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// rate repeats step in all clients until it has handled n messages, and returns the messages a second.
func (l orderLoad) rate(n int, step func(client int) int) float64 {
	var started, done atomic.Int64
	var took time.Duration
	var wg sync.WaitGroup
	began := time.Now()
	for client := range orderClients {
		wg.Go(func() {
			for !l.t.Failed() && done.Load() < int64(n) {
				pending := started.Add(1)
				if pending > int64(n) {
					started.Add(-1)
					return
				}
				handled := int64(step(client))
				total := done.Add(handled)
				if handled == 0 {
					started.Add(-1)
				} else if total == int64(n) {
					took = time.Since(began)
				}
			}
		})
	}
	wg.Wait()
	return float64(n) / took.Seconds()
}

func (l orderLoad) push(client int) int {
	order := orderSerial.Add(1)
	partition := order
	if l.fixed {
		partition %= fixedPartitions
	}
	body := fmt.Appendf(nil, `{"items":[{"queue":%q,"partition":"new-%d","transactionId":"created-%d","payload":{}}]}`, l.queue, partition, order)
	status, text, err := l.pushAt[client%len(l.pushAt)].asks(l.t.Context(), costHTTP, http.MethodPost, "/api/v1/push", body)
	if err != nil || status != http.StatusCreated {
		l.t.Errorf("push: %d %s %v", status, text, err)
	}
	return 1
}

// publish calls a SQL function for n orders, and returns how many a second leave its table. call has a
// %s for the partition.
func (l orderLoad) publish(n int, call, table string) float64 {
	last := orderSerial.Add(int64(n))
	l.exec(`SELECT `+fmt.Sprintf(call, l.partitionSQL())+` FROM generate_series($2::bigint, $3::bigint) n`, l.queue, last-int64(n)+1, last)
	return l.publishedRate(n, table, time.Now())
}

// publishSingly is publish with a transaction for each order, from all clients. Their time counts too.
func (l orderLoad) publishSingly(n int, call, table string) float64 {
	if l.sessions == nil {
		l.sessions = make(chan *pgx.Conn, orderSessions)
		for range orderSessions {
			l.sessions <- harness.Database(l.t.Context(), l.t, l.dir)
		}
	}
	statement := `SELECT ` + fmt.Sprintf(call, l.partitionSQL()) + ` FROM (SELECT $2::bigint AS n) x`
	began := time.Now()
	l.rate(n, func(int) int {
		conn := <-l.sessions
		defer func() { l.sessions <- conn }()
		if _, err := conn.Exec(l.t.Context(), statement, l.queue, orderSerial.Add(1)); err != nil {
			l.t.Error(err)
		}
		return 1
	})
	return l.publishedRate(n, table, began)
}

func (l orderLoad) publishedRate(n int, table string, began time.Time) float64 {
	for l.number(`SELECT count(*) FROM (SELECT FROM `+table+` LIMIT 1) t`) > 0 {
		pause(l.t.Context(), 10*time.Millisecond)
	}
	return float64(n) / time.Since(began).Seconds()
}

// worker returns a step that pops up to batch messages from as many partitions, and completes them.
func (l orderLoad) worker(batch int) func(int) int {
	return func(client int) int { return l.work(client, batch, 100*time.Millisecond, `"completed"`) }
}

// work pops and acknowledges up to batch messages, and returns their number.
func (l orderLoad) work(client, batch int, wait time.Duration, outcome string) int {
	at := l.popAt[client%len(l.popAt)]
	path := fmt.Sprintf("/api/v1/pop/queue/%s?%s&batch=%d&partitions=%[3]d&wait=true&timeout=%d", l.queue, finishedConsumer(), batch, wait.Milliseconds())
	status, text, err := at.asks(l.t.Context(), costHTTP, http.MethodGet, path, nil)
	var popped struct {
		Messages []harness.Popped `json:"messages"`
	}
	if status == http.StatusOK {
		err = json.Unmarshal(text, &popped)
	}
	if err == nil && len(popped.Messages) > 0 {
		body := fmt.Appendf(nil, `{"consumerGroup":%q,"acknowledgments":[`, finishedGroup)
		for _, m := range popped.Messages {
			body = fmt.Appendf(body, `{"transactionId":%q,"partitionId":%q,"leaseId":%q,"status":%s},`, m.TransactionID, m.PartitionID, m.LeaseID, outcome)
		}
		status, text, err = at.asks(l.t.Context(), costHTTP, http.MethodPost, "/api/v1/ack/batch", append(body[:len(body)-1], "]}"...))
	}
	if err != nil || status >= http.StatusMultipleChoices {
		l.t.Errorf("pop and ack: %d %.200s %v", status, text, err)
	}
	return len(popped.Messages)
}

// latency returns the median milliseconds from a push to the ack of a worker that was waiting.
func (l orderLoad) latency() float64 {
	var times []float64
	for i := range 11 {
		var worker sync.WaitGroup
		worker.Go(func() {
			if l.work(0, 1, time.Minute, `"completed"`) != 1 {
				l.t.Error("a waiting worker got no message")
			}
		})
		pause(l.t.Context(), time.Duration(20+10*i)*time.Millisecond)
		began := time.Now()
		l.push(0)
		worker.Wait()
		times = append(times, time.Since(began).Seconds()*1000)
	}
	return median(times)
}

// settle waits for the background work that a load has left, so that it does not slow the next one.
func (l orderLoad) settle() {
	if !l.fixed {
		l.awaitBlocks()
	}
}
