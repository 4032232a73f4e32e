package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/client"
)

// journalResults returns a producer's hook that records each result.
func journalResults(j *journal) func(context.Context, *client.Message) func(client.Pushed, error) {
	return func(context.Context, *client.Message) func(client.Pushed, error) {
		return func(p client.Pushed, err error) { j.add(fmt.Sprintf("%s:%t:%t", p.ID, p.Duplicate, err == nil)) }
	}
}

// messages returns the first n messages of a queue, as a worker gets them.
func (c *cluster) messages(queue string, n int) (got []client.Message) {
	ctx, stop := context.WithTimeout(c.t.Context(), stuckAfter)
	defer stop()
	w := ok(client.NewWorker(client.WorkerConfig{URLs: []string{c.url}, Queue: queue}, func(_ context.Context, job *client.Job) error {
		got = append(got, job.Message)
		if len(got) == n {
			stop()
		}
		return nil
	}))
	must(c.t, w.Run(ctx))
	return got
}

type hookKey struct{}

func TestProducerHookChangesOnlyItsCopy(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t), context.WithValue(t.Context(), hookKey{}, "trace")
	var id string
	p := c.producer(client.ProducerConfig{URLs: []string{c.url}, Hook: func(ctx context.Context, m *client.Message) func(client.Pushed, error) {
		id, m.Payload[0], m.Key[0], m.Headers[0].Value[0] = m.ID, '2', 'K', 'V'
		m.Headers = append(m.Headers, client.Header{Key: fmt.Sprint(ctx.Value(hookKey{}))})
		return nil
	}})
	headers := []client.Header{{Key: "a", Value: []byte("v")}, {Key: "spare"}}
	m := client.Message{Queue: jobs, Payload: []byte("1"), Key: []byte("k"), Headers: headers[:1]}
	pushed := ok(p.Push(ctx, m))
	got := c.messages(jobs, 1)[0]
	want(t, "1 k [{a v} {spare }]", fmt.Sprintf("%s %s %s", m.Payload, m.Key, headers))
	want(t, "2 K [{a V} {trace }]", fmt.Sprintf("%s %s %s", got.Payload, got.Key, got.Headers))
	want(t, "true true", id == pushed.ID, id == got.ID)
}

func TestProducerHookGetsEachFinalResultOnce(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t), t.Context()
	c.configure(jobs, `{"maxMessageBytes":1024}`)
	var seen journal
	p := c.producer(client.ProducerConfig{URLs: []string{c.once(route("push"), (*request).loseResponse)}, Hook: journalResults(&seen)})
	ok(p.Push(ctx, message("retried")))
	want(t, "retried:true:true", &seen)
	ok(p.Send(ctx, client.Message{Queue: jobs, ID: "large", Payload: make([]byte, 2000)}))
	ok(p.Send(ctx, message("sent")))
	want(t, "true", p.Close(ctx) != nil)
	_, invalid := p.Send(ctx, client.Message{ID: "invalid"})
	_, closed := p.Push(ctx, message("closed"))
	want(t, "true true", invalid != nil, errors.Is(closed, client.ErrClosed))
	want(t, "retried:true:true large:false:false sent:false:true invalid:false:false closed:false:false", &seen)
}

func TestProducerHookOutlastsItsCaller(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	var seen journal
	url, held, release := c.holdFirst((*request).drop)
	p := c.producer(client.ProducerConfig{URLs: []string{url}, Hook: journalResults(&seen)})
	ctx, cancel := context.WithCancel(t.Context())
	pushed := make(chan error, 1)
	go func() {
		_, err := p.Push(ctx, message("slow"))
		pushed <- err
	}()
	await(t, held)
	cancel()
	want(t, "true", errors.Is(await(t, pushed), client.ErrOutcomeUnknown), &seen)
	release()
	must(t, p.Flush(t.Context()))
	ok(p.Send(t.Context(), message("unsent")))
	want(t, "true", p.Close(ctx) != nil)
	want(t, "slow:false:true unsent:false:false", &seen)
}

func TestProducerSurvivesThePanicsOfItsHook(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t), t.Context()
	p := c.producer(client.ProducerConfig{URLs: []string{c.url}, Hook: func(_ context.Context, m *client.Message) func(client.Pushed, error) {
		if m.ID == "early" {
			panic("early")
		}
		return func(client.Pushed, error) { panic("late") }
	}})
	func() {
		defer func() { want(t, "early", recover()) }()
		ok(p.Push(ctx, message("early")))
	}()
	ok(p.Push(ctx, message("a")))
	ok(p.Push(ctx, message("b")))
	want(t, "[a b]", c.stored(jobs))
}

func TestWorkerHookSeesEachOutcome(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.configure(jobs, `{"retryLimit":0}`)
	c.push("done", "failed", "panics", "invalid", "dead", "snoozed", "postponed")
	var seen journal
	hook := func(ctx context.Context, job *client.Job, next func(context.Context) error) error {
		err := next(context.WithValue(ctx, hookKey{}, "trace"))
		seen.add(job.ID + ":" + client.AckStatus(ctx, err))
		if job.ID == "panics" && !strings.Contains(err.Error(), "hook_test.go") {
			t.Errorf("the error has no stack: %v", err)
		}
		return err
	}
	ran := map[string]bool{}
	c.start(client.WorkerConfig{Hook: hook}, func(ctx context.Context, job *client.Job) error {
		want(t, "trace", ctx.Value(hookKey{}))
		if ran[job.ID] {
			return nil
		}
		ran[job.ID] = true
		switch job.ID {
		case "panics":
			panic("boom")
		case "invalid":
			job.Push(client.Message{})
		}
		return map[string]error{
			"failed": errors.New("no"), "dead": client.DeadLetter(errors.New("never")), "snoozed": client.Snooze(0), "postponed": client.Postpone(0),
		}[job.ID]
	}).drain()
	want(t, "done:completed failed:failed panics:failed invalid:failed dead:dlq snoozed:retry snoozed:completed postponed:postpone postponed:completed", &seen)
	want(t, "[dead: never failed: no invalid: client: Message.Queue is empty; name the queue to push to panics: panic: boom]", slices.Sorted(slices.Values(c.deadLetters())))
}

func TestALongErrorKeepsItsEnd(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.configure(jobs, `{"retryLimit":0}`)
	c.push("a")
	c.start(client.WorkerConfig{}, func(context.Context, *client.Job) error {
		return errors.New(strings.Repeat("é", 5000) + ": the cause")
	})
	poll.Until(t, "the error", func() bool {
		job, _ := c.Job(t.Context(), jobs, "a", url.Values{"consumerGroup": {group}})
		return strings.HasSuffix(job.LastError, "é: the cause")
	})
}

func TestWorkerHookDecidesTheOutcome(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.configure(jobs, `{"retryLimit":0}`)
	c.push("skipped", "refused", "panics", "twice", "forgiven")
	hook := func(ctx context.Context, job *client.Job, next func(context.Context) error) error {
		switch job.ID {
		case "refused":
			return client.DeadLetter(errors.New("not this one"))
		case "panics":
			panic("in the hook")
		case "twice":
			_ = next(ctx)
			job.Push(client.Message{Queue: results, ID: "hook"})
			return next(ctx)
		case "forgiven":
			_ = next(ctx)
		}
		return nil
	}
	runs := 0
	c.start(client.WorkerConfig{Hook: hook}, func(_ context.Context, job *client.Job) error {
		runs++
		job.Push(client.Message{Queue: results, ID: fmt.Sprint(job.ID, runs)})
		if job.ID == "forgiven" {
			job.Push(client.Message{})
		}
		return nil
	}).drain()
	want(t, "3 [hook twice2]", runs, c.stored(results))
	want(t, "[panics: panic: in the hook refused: not this one]", slices.Sorted(slices.Values(c.deadLetters())))
}

func TestPushHeadersReachTheResultsOfAJob(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.push("a")
	headers := []client.Header{{Key: "trace", Value: []byte("own")}, {Key: "spare"}}
	c.start(client.WorkerConfig{}, func(_ context.Context, job *client.Job) error {
		job.PushHeaders = []client.Header{{Key: "trace", Value: []byte("job")}, {Key: "tenant", Value: []byte("7")}}
		job.Push(client.Message{Queue: results}, client.Message{Queue: results, Headers: headers[:1]})
		return nil
	}).drain()
	got := c.messages(results, 2)
	want(t, "[{trace job} {tenant 7}] [{trace own} {tenant 7}] spare", fmt.Sprintf("%s %s", got[0].Headers, got[1].Headers), headers[1].Key)
}
