//go:build bench

package perf

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

const (
	orderClients    = 32
	fixedPartitions = 64
	orderRounds     = 5
)

// orderSite pushes at one broker and pops at another.
type orderSite struct {
	*finishedSite
	workers site
	serial  atomic.Int64
}

// TestPartitionPerOrder compares a new partition per message with the same load on 64 partitions, in
// interleaved rounds. FINISHED is the number of idle partitions in the first queue, and ORDERS the
// messages of a round.
func TestPartitionPerOrder(t *testing.T) {
	setting := func(name string, otherwise int) int {
		n, err := strconv.Atoi(os.Getenv(name))
		if err != nil {
			return otherwise
		}
		return n
	}
	idle, n := setting("FINISHED", finishedReal), setting("ORDERS", 10*orderClients)
	s := &orderSite{finishedSite: &finishedSite{site: site{t: t, dir: broker.TempDataDir(t)}}}
	s.start()
	s.finishPartitions(idle)
	s.workers = site{t: t, p: harness.Second(t, s.dir)}
	s.exec(`UPDATE queues SET retention_groups = '{}'`) // as in the other queue

	results := map[string][]float64{}
	for round := range orderRounds + 1 {
		queues := []string{"fixed", finishedQueue}
		if round%2 == 1 {
			slices.Reverse(queues)
		}
		for _, queue := range queues {
			figures := map[string]float64{}
			figures["Pushes a second"] = s.rate(n, func() int { return s.push(queue) })
			figures["Pops with acks a second"] = s.rate(n, func() int { return s.work(queue, 1, 100*time.Millisecond) })
			s.rate(n, func() int { return s.push(queue) })
			figures["Messages a second with partitions=256"] = s.rate(n, func() int { return s.work(queue, 256, 100*time.Millisecond) })
			figures["Milliseconds from a push to a waiting worker's ack"] = s.latency(queue)
			for measure, figure := range figures {
				if round > 0 { // the first fills the caches
					results[measure+queue] = append(results[measure+queue], figure)
				}
			}
		}
	}
	for _, measure := range []string{"Pushes a second", "Pops with acks a second", "Messages a second with partitions=256", "Milliseconds from a push to a waiting worker's ack"} {
		fixed, orders := results[measure+"fixed"], results[measure+finishedQueue]
		ratios := make([]float64, len(fixed))
		for i := range ratios {
			ratios[i] = orders[i] / fixed[i]
		}
		harness.Figure(t, measure, "%.1f | %.1f | %.2f", median(fixed), median(orders), median(ratios))
	}
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// rate repeats step in all clients until it has handled n messages, and returns the messages a second.
func (s *orderSite) rate(n int, step func() int) float64 {
	var started, done atomic.Int64
	var took time.Duration
	var wg sync.WaitGroup
	began := time.Now()
	for range orderClients {
		wg.Go(func() {
			for !s.t.Failed() && done.Load() < int64(n) {
				pending := started.Add(1)
				if pending > int64(n) {
					started.Add(-1)
					return
				}
				handled := int64(step())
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

func (s *orderSite) push(queue string) int {
	order := s.serial.Add(1)
	partition := order
	if queue != finishedQueue {
		partition %= fixedPartitions
	}
	body := fmt.Appendf(nil, `{"items":[{"queue":%q,"partition":"new-%d","transactionId":"created-%d","payload":{}}]}`, queue, partition, order)
	status, text, err := s.asks(s.t.Context(), costHTTP, http.MethodPost, "/api/v1/push", body)
	if err != nil || status != http.StatusCreated {
		s.t.Errorf("push: %d %s %v", status, text, err)
	}
	return 1
}

// work pops up to batch messages from as many partitions, acknowledges them, and returns their number.
func (s *orderSite) work(queue string, batch int, wait time.Duration) int {
	path := fmt.Sprintf("/api/v1/pop/queue/%s?consumerGroup=%s&batch=%d&partitions=%[3]d&wait=true&timeout=%d", queue, finishedGroup, batch, wait.Milliseconds())
	status, text, err := s.workers.asks(s.t.Context(), costHTTP, http.MethodGet, path, nil)
	var popped struct {
		Messages []harness.Popped `json:"messages"`
	}
	if status == http.StatusOK {
		err = json.Unmarshal(text, &popped)
	}
	if err == nil && len(popped.Messages) > 0 {
		body := fmt.Appendf(nil, `{"consumerGroup":%q,"acknowledgments":[`, finishedGroup)
		for _, m := range popped.Messages {
			body = fmt.Appendf(body, `{"transactionId":%q,"partitionId":%q,"leaseId":%q,"status":"completed"},`, m.TransactionID, m.PartitionID, m.LeaseID)
		}
		status, text, err = s.workers.asks(s.t.Context(), costHTTP, http.MethodPost, "/api/v1/ack/batch", append(body[:len(body)-1], "]}"...))
	}
	if err != nil || status >= http.StatusMultipleChoices {
		s.t.Errorf("pop and ack: %d %.200s %v", status, text, err)
	}
	return len(popped.Messages)
}

// latency returns the median milliseconds from a push to the ack of a worker that was waiting.
func (s *orderSite) latency(queue string) float64 {
	var times []float64
	for i := range 11 {
		var worker sync.WaitGroup
		worker.Go(func() {
			if s.work(queue, 1, time.Minute) != 1 {
				s.t.Error("a waiting worker got no message")
			}
		})
		pause(s.t.Context(), time.Duration(20+10*i)*time.Millisecond)
		began := time.Now()
		s.push(queue)
		worker.Wait()
		times = append(times, time.Since(began).Seconds()*1000)
	}
	return median(times)
}
