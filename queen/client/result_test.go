//go:build long

package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

// returned waits for a job, and describes its result or its error.
func (c *cluster) returned(id string) string {
	job := ok(c.AwaitJob(c.t.Context(), jobs, id, url.Values{"consumerGroup": {group}}, time.Minute))
	return fmt.Sprintf("%s:%.40s%.60s", job.State, job.Result, job.LastError+job.ResultError)
}

func TestAHandlerReturnsAResult(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.configure(jobs, `{"retryLimit":1,"retryDelay":0}`)
		c.push("value", "largest", "large", "invalid", "retried", "pushing")
		c.start(client.WorkerConfig{Unordered: kind.unordered}, func(ctx context.Context, job *client.Job) error {
			switch job.ID {
			case "value":
				job.SetResult(map[string]any{"n": json.RawMessage("1e400")})
			case "largest": // encoding/json would escape it to six times its size
				job.SetResult(strings.Repeat("<", api.ResultBytesMax-2))
			case "large":
				job.SetResult(strings.Repeat("x", api.ResultBytesMax-1))
			case "invalid":
				job.SetResult(t.Name)
			case "retried":
				if !job.LastAttempt {
					job.SetResult("discarded")
					return errors.New("no")
				}
			case "pushing":
				job.SetResult(7)
				return pushResult(ctx, job)
			}
			return nil
		}).drain()
		want(t, `finished:{"n":1e400} finished:"`+strings.Repeat("<", 39)+" finished: finished:7", c.returned("value"), c.returned("largest"), c.returned("retried"), c.returned("pushing"))
		want(t, "finished:the result has 65537 bytes, and may have at most 65536; stor", c.returned("large"))
		want(t, "finished:json: unsupported type: func() string", c.returned("invalid"))
	})
}

func TestAJobWhoseResultIsRefusedCompletesWithoutIt(t *testing.T) {
	t.Parallel()
	const full = `"code":"storage_full","error":"no room"`
	for name, refuse := range map[string]func(*request){
		"by a proxy": func(r *request) { r.respond(http.StatusRequestEntityTooLarge, "") },
		"as a whole": func(r *request) { r.respond(http.StatusServiceUnavailable, "{"+full+"}") },
		"as an item": func(r *request) {
			if !r.is("ack") {
				r.respond(http.StatusServiceUnavailable, "{"+full+"}")
				return
			}
			items := strings.Repeat(`,{"success":false,`+full+"}", strings.Count(r.body, `"status":`))
			r.respond(http.StatusOK, "["+items[1:]+"]")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			c.push("first", "none", "pushing", "last")
			gateway := c.gateway(func(r *request) {
				if strings.Contains(r.body, `"result":`) {
					refuse(r)
				} else {
					r.pass()
				}
			})
			var ran journal
			c.start(client.WorkerConfig{URLs: []string{gateway}}, func(ctx context.Context, job *client.Job) error {
				ran.add(job.ID)
				if job.ID != "none" {
					job.SetResult(7)
				}
				if job.ID == "pushing" {
					return pushResult(ctx, job)
				}
				return nil
			}).drain()
			want(t, "[first none pushing last] [pushing] finished:", ran.lines, c.stored(results), c.returned("none"))
			for _, id := range []string{"first", "pushing", "last"} {
				want(t, "finished:the result was refused", fmt.Sprintf("%.31s", c.returned(id)))
			}
		})
	}
}

func TestCompleteStoresAnEarlierResult(t *testing.T) {
	t.Parallel()
	a := newCluster(t).application()
	a.configure(jobs, `{"retryLimit":0}`)
	a.push("pgx", "sql", "after", "large")
	a.start(a.config(groupKind{}), func(ctx context.Context, job *client.Job) error {
		switch job.ID {
		case "pgx":
			job.SetResult("\x00")
			return a.withPgx(ctx, job)
		case "sql":
			job.SetResult(2)
			return a.withSQL(ctx, job)
		case "large":
			job.SetResult(make([]byte, api.ResultBytesMax))
			return a.withPgx(ctx, job)
		}
		return pgx.BeginFunc(ctx, a.pool, func(tx pgx.Tx) error {
			ok(tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, job.ID))
			must(t, client.Complete(ctx, job, tx.Exec))
			job.SetResult(3)
			return nil
		})
	}).drain()
	want(t, `finished:"\u0000" finished:2 [pgx sql]`, a.returned("pgx"), a.returned("sql"), a.effects())
	want(t, "dead:client: the result of a job that is completed in SQL must be", a.returned("after"))
	want(t, "dead:client: set the job's result: the result has 87386 bytes, an", a.returned("large"))
}

// The worker divides the results among several requests.
func TestManyLargeResultsAreAcknowledged(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	const n = 200
	c.fill(n, 1)
	c.start(client.WorkerConfig{}, func(_ context.Context, job *client.Job) error {
		job.SetResult(job.ID + strings.Repeat(" ", api.ResultBytesMax-10))
		return nil
	}).drain()
	for i := range n {
		id := fmt.Sprint(i)
		want(t, `finished:"`+id, strings.TrimSpace(c.returned(id)))
	}
}
