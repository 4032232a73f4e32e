//go:build release

package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"queenmq/compat/broker"
	"queenmq/compat/internal/clientinstall"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/poll"
	"queenmq/compat/testkit/process"
)

// workerQueues has a queue for the workers of each language, with their group and its order.
var workerQueues = []struct{ name, group, order string }{{"python", "", "none"}, {"node", "shop", "none"}, {"go", "shop", "partition"}}

// The workers record each job in the table effects. The payload of a job says whether its first attempt fails, and whether
// the worker completes it in the same transaction.
func TestWorkersOfThePreviousReleaseRunEveryJobOfARollingUpgrade(t *testing.T) {
	t.Parallel()
	commands := releasedWorkerCommands(t)
	db := externalDatabase(t)
	db.exec(t, `CREATE TABLE public.effects (queue text, id text, attempt integer)`)
	var nodes []node
	var addresses []string
	for range 3 {
		n := start(t, previousRelease.binary, broker.Config{DatabaseURL: db.url, Args: []string{"--http-addr", "127.0.0.1:" + harness.ReservePort(t)}})
		nodes, addresses = append(nodes, n), append(addresses, n.HTTP)
	}
	var workers []*process.Process
	for i, q := range workerQueues {
		nodes[0].call(t, "POST /api/v1/configure", fmt.Sprintf(`{"queue":%q,"preset":"jobs","options":{"order":%q,"workerGroups":[%q],"retryDelay":"50ms","retryLimit":100}}`,
			q.name, q.order, cmp.Or(q.group, "__QUEUE_MODE__")))
		urls := "http://" + strings.Join(append(addresses[i:len(addresses):len(addresses)], addresses[:i]...), ",http://") // each prefers another broker
		workers = append(workers, startWorker(t, commands[q.name], "QUEEN_URL="+urls, "DATABASE_URL="+db.url, "GROUP="+q.group))
	}
	producers := []*producer{startProducer(t, db, "http", pushOverHTTP(addresses)), startProducer(t, db, "sql", pushFromSQL(connect(t, db.url)))}

	// await waits until the producers have made more rounds, and the workers have run all jobs up to there.
	await := func(when string, rounds int64) {
		t.Helper()
		t.Logf("%s: waiting for the jobs %s", time.Now().Format(time.TimeOnly), when)
		for _, p := range producers {
			target := p.acknowledged.Load() + rounds
			poll.Until(t, "the jobs from "+p.name+" "+when, func() bool {
				p.wantNoError(t)
				for _, w := range workers {
					if !w.Running() {
						t.Fatalf("%s has exited %s", w.Cmd, when)
					}
				}
				const done = `SELECT count(DISTINCT (queue, id))::text FROM public.effects WHERE id ^@ '%s-' AND split_part(id, '-', 2)::bigint < %d`
				return db.column(t, fmt.Sprintf(done, p.name, target))[0] == fmt.Sprint(target*int64(len(workerQueues)))
			})
		}
	}
	await("before the upgrade", 2*jobKinds)
	check(t, db.migrate(t, currentBinary))
	await("after the migration", 2*jobKinds)
	for i := range nodes {
		nodes[i].migratedAt = len(nodes[i].Log())
	}
	for i, address := range addresses {
		check(t, nodes[i].Stop(timeout))
		await(fmt.Sprint("without broker ", i), jobKinds)
		nodes = append(nodes, start(t, currentBinary, broker.Config{DatabaseURL: db.url, Args: []string{"--http-addr", address}}))
		await(fmt.Sprint("after the replacement of broker ", i), 2*jobKinds)
	}
	for _, p := range producers {
		p.stop(t)
	}
	await("at the end", 0)

	poll.Until(t, "the deletion of all jobs as completed", func() bool { return db.column(t, `SELECT count(*)::text FROM log_segments`)[0] == "0" })
	equal(t, "dead letters and failed pushes", db.column(t, `SELECT reason FROM dead_letters UNION ALL SELECT reason FROM outbox_failed`), "[]")
	const jobs = `SELECT queue || '/' || id FROM public.effects, CAST(split_part(id, '-', 2) AS bigint) round GROUP BY queue, id, round HAVING `
	equal(t, "jobs that were completed in SQL twice", db.column(t, jobs+`round % 2 = 0 AND count(*) > 1`), "[]")
	equal(t, "failing jobs that were not retried", db.column(t, jobs+`round % 3 = 0 AND min(attempt) < 2`), "[]")
	for _, w := range workers {
		running := w.Running()
		exited := w.Terminate(timeout)
		if !running || !exited || w.Wait() != 0 {
			t.Errorf("%s did not run until its orderly stop", w.Cmd)
		}
	}
	wantNoSQLErrors(t, nodes...)
}

// releasedWorkerCommands returns the command of each language's worker, which uses the package of the previous release.
func releasedWorkerCommands(t *testing.T) map[string]*exec.Cmd {
	t.Helper()
	_, err := currentBinary() // before the load starts
	check(t, err)
	source, err := previousRelease.source()
	check(t, err)
	check(t, os.CopyFS(filepath.Join(source, "testworkers"), os.DirFS("testdata/workers")))
	_, buildErr := run(t.Context(), source, "go", "build", "-buildvcs=false", "-o", "testworkers/worker", "./testworkers")
	python, pythonErr := clientinstall.Python(t.Context(), source+"/queen/client/python/tests/requirements.txt")
	modules, nodeErr := clientinstall.Node(t.Context(), source+"/queen/client/node/package.json")
	check(t, buildErr, pythonErr, nodeErr)
	command := func(env string, args ...string) *exec.Cmd {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir, cmd.Env = filepath.Join(source, "testworkers"), []string{"PATH=" + os.Getenv("PATH"), env}
		return cmd
	}
	return map[string]*exec.Cmd{
		"python": command("PYTHONPATH="+source+"/queen/client/python/src", python, "worker.py"),
		"node":   command("NODE_PATH="+modules, "node", "worker.mjs"),
		"go":     command("GOMAXPROCS=2", "./worker"),
	}
}

// startWorker runs a worker until the test ends.
func startWorker(t *testing.T, cmd *exec.Cmd, env ...string) *process.Process {
	t.Helper()
	output := &logs.Buffer{}
	cmd.Env, cmd.Stdout, cmd.Stderr = append(cmd.Env, env...), output, output
	w, err := process.Start(cmd, syscall.SIGKILL)
	check(t, err)
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		w.Wait()
		if log := output.String(); t.Failed() {
			t.Logf("end of the output of %s:\n%s", cmd, log[max(0, len(log)-2000):])
		}
	})
	return w
}

// jobKinds is the number of rounds that has each combination of failing and completing in SQL.
const jobKinds = 6

// backlogMax is the number of rounds by which a producer may lead the workers. On a slow machine, the backlog would otherwise keep growing.
const backlogMax = 2 * jobKinds

// producer pushes one job to each queue in every round.
type producer struct {
	name         string
	acknowledged atomic.Int64 // rounds
	stopping     atomic.Bool
	done         chan struct{}
	err          error // valid once done is closed
}

type pushFunc func(ctx context.Context, queue, id, payload string) error

func startProducer(t *testing.T, db database, name string, push pushFunc) *producer {
	t.Helper()
	db = connect(t, db.url)
	p := &producer{name: name, done: make(chan struct{})}
	t.Cleanup(func() { <-p.done }) // the test's context has ended by then
	go func() {
		defer close(p.done)
		for pace := time.Tick(200 * time.Millisecond); !p.stopping.Load(); <-pace {
			round, finished := p.acknowledged.Load(), int64(0)
			p.err = db.conn.QueryRow(t.Context(), `SELECT count(*) FROM public.effects WHERE id ^@ $1`, name).Scan(&finished)
			if p.err != nil {
				return
			}
			if round-finished/int64(len(workerQueues)) > backlogMax {
				continue
			}
			for _, q := range workerQueues {
				p.err = push(t.Context(), q.name, fmt.Sprint(name, "-", round), fmt.Sprintf(`{"complete":%t,"fail":%t}`, round%2 == 0, round%3 == 0))
				if p.err != nil {
					return
				}
			}
			p.acknowledged.Add(1)
		}
	}()
	return p
}

func (p *producer) wantNoError(t *testing.T) {
	t.Helper()
	select {
	case <-p.done:
		check(t, p.err)
	default:
	}
}

func (p *producer) stop(t *testing.T) {
	t.Helper()
	p.stopping.Store(true)
	<-p.done
	check(t, p.err)
}

// pushOverHTTP takes the brokers in turn. It repeats a push at the next one after a lost connection or a retriable status.
func pushOverHTTP(addresses []string) pushFunc {
	turn := 0
	return func(ctx context.Context, queue, id, payload string) error {
		body := fmt.Sprintf(`{"items":[{"queue":%q,"transactionId":%q,"payload":%s}]}`, queue, id, payload)
		for ; ctx.Err() == nil; <-time.After(10 * time.Millisecond) {
			turn++
			n := node{Process: &broker.Process{HTTP: addresses[turn%len(addresses)]}}
			status, doc, err := n.request(ctx, "POST /api/v1/push", body)
			switch result := at(doc, 0, "status"); {
			case result == "queued" || result == "duplicate":
				return nil
			case err == nil && status != 503 && status != 504:
				return fmt.Errorf("push of %s to %s: status %d: %v", id, queue, status, doc)
			}
		}
		return ctx.Err()
	}
}

// pushFromSQL never retries, because an upgrade must not fail the application's transactions.
func pushFromSQL(db database) pushFunc {
	return func(ctx context.Context, queue, id, payload string) error {
		_, err := db.conn.Exec(ctx, `SELECT push($1, $2::text::json, $3)`, queue, payload, id)
		return err
	}
}
