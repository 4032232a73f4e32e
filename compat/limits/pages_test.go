//go:build release && linux

package limits

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

// The rows of each list. Their ids are long, and each byte of them takes six in JSON.
const (
	largeRows    = 100
	largeIDBytes = 65_000
)

type fields = map[string]any

// largeLists is a capped broker with lists of large rows.
type largeLists struct {
	*testing.T
	ctx context.Context
	p   *broker.Process
}

func (l largeLists) call(method, path string, body, response any) {
	l.Helper()
	harness.Call(l.ctx, l.T, l.p, method, "/api/v1/"+path, body, response, http.StatusOK, http.StatusCreated)
}

// store sends count rows in requests of 50, as a list with the given name.
func (l largeLists) store(path, list string, count int, row func(i int) fields) {
	l.Helper()
	for from := 0; from < count; from += 50 {
		var rows []fields
		for i := from; i < from+50; i++ {
			rows = append(rows, row(i))
		}
		l.call("POST", path, fields{list: rows}, nil)
	}
}

func largeID(i int) string { return fmt.Sprintf("%05d", i) + strings.Repeat("\x01", largeIDBytes-5) }

// fill stores running jobs, dead letters, timers and keys.
func (l largeLists) fill() {
	l.call("POST", "configure", fields{"queue": "q", "preset": "jobs", "options": fields{"maxDeliveries": 0, "leaseTime": 3600}}, nil)
	l.store("push", "items", largeRows, func(i int) fields { return fields{"queue": "q", "transactionId": largeID(i), "payload": i} })
	for _, group := range []string{"running", "dead"} {
		for left := largeRows; left > 0; {
			var popped struct{ Messages []fields }
			l.call("POST", "pop/queue/q?batch=50&wait=true&consumerGroup="+group, nil, &popped)
			left -= len(popped.Messages)
			if group == "dead" {
				for i, m := range popped.Messages {
					popped.Messages[i] = fields{"transactionId": m["transactionId"], "partitionId": m["partitionId"], "leaseId": m["leaseId"], "status": "dlq"}
				}
				l.call("POST", "ack/batch", fields{"consumerGroup": group, "acknowledgments": popped.Messages}, nil)
			}
		}
	}
	l.store("timers", "operations", largeRows, func(i int) fields {
		return fields{"op": "schedule", "queue": "q", "timerKey": fmt.Sprint(i), "txn": largeID(i), "data": i, "delayMs": 3_600_000}
	})
	l.store("kv", "operations", 1000, func(i int) fields {
		return fields{"op": "put", "ns": "keys", "key": fmt.Sprintf("k%04d%s", i, strings.Repeat("k", 1000)), "value": i, "forever": true}
	})
	l.call("PUT", "kv/values/k", fields{"value": strings.Repeat("v", 250_000), "forever": true}, nil)
}

// flood sends one request from several clients at once. No response may exceed the largest page by more than a few rows.
func (l largeLists) flood(path string, body any) {
	const clients, responseBytesMax = 6, 20 << 20
	method, text := "GET", []byte(nil)
	if body != nil {
		method = "POST"
		text, _ = json.Marshal(body)
	}
	var wg sync.WaitGroup
	for range clients {
		wg.Go(func() {
			req, _ := http.NewRequestWithContext(l.ctx, method, "http://"+l.p.HTTP+path, strings.NewReader(string(text)))
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				l.Errorf("%s: %v", path, err)
				return
			}
			defer resp.Body.Close()
			n, err := io.Copy(io.Discard, resp.Body)
			busy := resp.StatusCode == http.StatusServiceUnavailable // on a slow machine
			if err != nil || resp.StatusCode != http.StatusOK && !busy || n > responseBytesMax {
				l.Errorf("%s: status %d with %d bytes, %v", path, resp.StatusCode, n, err)
			}
		})
	}
	wg.Wait()
}

// wantAll follows the pages of a list, which must have each row once. next returns the parameter for
// the next page, or an empty text after the last.
func (l largeLists) wantAll(path string, next func(page *listed, seen int) string) {
	l.Helper()
	seen, rows := map[string]bool{}, 0
	for from := ""; ; {
		var page listed
		l.call("GET", path+from, nil, &page)
		for _, row := range slices.Concat(page.Jobs, page.Messages, page.Rows) {
			seen[(row.TransactionID + row.Txn)[:5]] = true
			rows++
		}
		from = next(&page, rows)
		if from == "" || rows > largeRows {
			break
		}
	}
	if rows != largeRows || len(seen) != largeRows {
		l.Errorf("%s has %d rows with %d ids, want %d", path, rows, len(seen), largeRows)
	}
}

// listed is a page of any list.
type listed struct {
	Jobs, Messages, Rows []struct{ TransactionID, Txn string }
	Next, NextAfter      string
	Total                int
}

func parameter(name, value string) string {
	if value == "" {
		return ""
	}
	return "&" + name + "=" + url.QueryEscape(value)
}

func TestPagesOfLargeRowsFitInMemory(t *testing.T) {
	t.Parallel()
	l := largeLists{t, harness.Within(t, 15*time.Minute), cappedBroker(t)}
	l.fill()
	const jobs, letters, timers = "jobs/q?consumerGroup=running&state=running&limit=1000", "dlq?queue=q&limit=1000", "timers/q?limit=1000"
	for _, path := range []string{jobs, letters, timers} {
		l.flood("/api/v1/"+path, nil)
	}
	for _, page := range []string{"topic?", "topic/jobs?group=running&", "topic/dead-letters?", "topic/timers?"} {
		l.flood("/console/"+page+"topic=q", nil)
	}
	for ns, count := range map[string]int{"keys": 24, "values": 128} {
		page := fields{"op": "getPrefix", "ns": ns, "prefix": "k", "limit": 1000, "keysOnly": ns == "keys"}
		l.flood("/api/v1/kv", fields{"operations": slices.Repeat([]fields{page}, count)})
	}
	l.flood("/api/v1/messages?queue=q&limit=1000", nil)
	l.flood("/api/v1/fetch", fields{"entries": []fields{{"queue": "q", "partition": "Default", "offset": 0, "maxBytes": 8 << 20}}})

	l.wantAll(jobs, func(page *listed, _ int) string { return parameter("cursor", page.Next) })
	l.wantAll(timers, func(page *listed, _ int) string { return parameter("after", page.NextAfter) })
	l.wantAll(letters, func(page *listed, seen int) string {
		if seen >= page.Total {
			return ""
		}
		return fmt.Sprint("&offset=", seen)
	})
	l.flood("/api/v1/dlq/replay", fields{"queue": "q", "limit": 1000, "toGroup": true})
	_, peak := harness.ResidentMB(t, l.p.PID())
	t.Logf("peak resident memory: %d MB", peak)
}
