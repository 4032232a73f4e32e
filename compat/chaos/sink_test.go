//go:build long

package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/process"
)

const (
	sunkTopic      = "sunk"
	sunkGroup      = "sink.public.sunk"
	sunkPartitions = 3
	sinkLease      = 3 * time.Second
	sunkBadEvery   = 13 // the records whose number is a multiple violate a constraint

	// Each partition's records update one row. A trigger lists them in a table without a unique index, which would hide a second
	// write. It also lengthens each transaction, so that signals hit it.
	sunkTables = `CREATE TABLE public.sunk (_partition integer PRIMARY KEY, number integer CHECK (number % 13 > 0));
		CREATE TABLE public.sunk_writes (position bigserial, number integer);
		CREATE FUNCTION public.sunk_write() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
			INSERT INTO public.sunk_writes (number) VALUES (new.number);
			IF current_setting('sunk.paused', true) IS DISTINCT FROM 'on' THEN PERFORM set_config('sunk.paused', 'on', true), pg_sleep(0.1); END IF;
			RETURN NULL;
		END$$;
		CREATE TRIGGER write AFTER INSERT OR UPDATE ON public.sunk FOR EACH ROW EXECUTE FUNCTION public.sunk_write()`
)

// sinks runs two processes of queen sink in one group. They are killed, stopped and frozen beyond their leases.
type sinks struct {
	*scenario
	pushed, rows, signals atomic.Int64
	log                   logs.Buffer
}

func startSinks(s *scenario) workload {
	w := &sinks{scenario: s}
	s.must(s.exec(sunkTables))
	s.createTopic(sunkTopic, sunkPartitions, nil, fields{"dedupWindowSeconds": 86400})
	s.write(400*time.Millisecond, w.push)
	ctx, stop := context.WithCancel(s.ctx)
	var running sync.WaitGroup
	s.Cleanup(func() { stop(); running.Wait() })
	for range 2 {
		s.repeat(ctx, &running, 100*time.Millisecond, func(r *rand.Rand) error { return w.runSink(ctx, r) })
	}
	s.repeat(ctx, &running, time.Second, func(*rand.Rand) error {
		if n, err := s.queryInt("SELECT count(*) FROM public.sunk_writes"); err == nil { // a fault may hit the query
			w.rows.Store(int64(n))
		}
		return nil
	})
	return workload{progress: func() int { return int(w.rows.Load()) }, check: func() (string, error) {
		err := (&jobs{scenario: s}).awaitFinished(&jobStage{queue: sunkTopic, group: sunkGroup})
		stop()
		running.Wait()
		if err := errors.Join(err, w.compare()); err != nil {
			text := w.log.String()
			return "", fmt.Errorf("%w\n%s", err, text[max(0, len(text)-4000):])
		}
		return fmt.Sprintf("%d records, %d signals", w.pushed.Load(), w.signals.Load()), nil
	}}
}

// push pushes one record to each partition, so that a retry cannot change their order.
func (w *sinks) push(*rand.Rand) error {
	var items []fields
	for partition := range sunkPartitions {
		n := w.pushed.Add(1) - 1
		items = append(items, fields{"queue": sunkTopic, "partition": fmt.Sprint(partition), "transactionId": fmt.Sprint(n), "payload": fields{"number": n}})
	}
	return w.call(http.MethodPost, "push", fields{"items": items}, nil)
}

// runSink runs one process until ctx ends, or until a signal under the full load ends it.
func (w *sinks) runSink(ctx context.Context, r *rand.Rand) error {
	conn, err := w.site.connect(ctx)
	if err != nil {
		return nil // PostgreSQL is down, so its address is not known
	}
	args := []string{
		"sink", sunkTopic, "--table", "public.sunk", "--upsert",
		"--database-url", cmp.Or(w.hostsURL, conn.Config().ConnString()), "--lease", sinkLease.String(),
	}
	_ = conn.Close(ctx)
	brokers := w.site.Cluster().HTTP
	for i, at := range r.Perm(len(brokers)) {
		args = append(args, []string{"--url", "--fallback-url"}[min(i, 1)], "http://"+brokers[at])
	}
	cmd := exec.CommandContext(context.WithoutCancel(ctx), w.binary, args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), w.clientEnv...), &w.log
	p, err := process.Start(cmd, syscall.SIGKILL)
	if err != nil {
		return err
	}
	defer func() { _ = cmd.Process.Kill(); p.Wait() }()
	for wait(ctx, r, 2*time.Second) {
		if !p.Running() {
			return fmt.Errorf("the sink has exited:\n%s", &w.log)
		}
		if w.light() {
			continue
		}
		w.signals.Add(1)
		switch r.IntN(4) {
		case 0:
			return nil
		case 1:
			p.Terminate(progressTimeout)
			return nil
		default:
			_ = cmd.Process.Signal(syscall.SIGSTOP)
			wait(ctx, r, sinkLease*3/2)
			_ = cmd.Process.Signal(syscall.SIGCONT)
		}
	}
	return nil
}

// compare requires one write for each good record, in the order of its partition, and one dead letter for each bad one.
func (w *sinks) compare() error {
	conn, err := w.site.connect(w.ctx)
	if err != nil {
		return err
	}
	defer conn.Close(w.ctx)
	if _, err := conn.Exec(w.ctx, `BEGIN; LOCK public.sunk`); err != nil { // it waits for the transactions of killed sinks
		return err
	}
	rows, _ := conn.Query(w.ctx, `SELECT number FROM public.sunk_writes ORDER BY position`)
	numbers, err := pgx.CollectRows(rows, pgx.RowTo[int])
	if err != nil {
		return err
	}
	letters, err := deadLetters[received](w.scenario, sunkTopic)
	if err != nil {
		return err
	}
	var found, misplaced []string
	written, dead, last := map[int]int{}, map[string]int{}, map[int]int{}
	for _, n := range numbers {
		if n < last[n%sunkPartitions] {
			misplaced = append(misplaced, fmt.Sprintf("record %d was written after record %d", n, last[n%sunkPartitions]))
		}
		written[n], last[n%sunkPartitions] = written[n]+1, n
	}
	for _, letter := range letters {
		dead[letter.TransactionID]++
	}
	for n := range int(w.pushed.Load()) {
		wantRows := min(n%sunkBadEvery, 1)
		if written[n] != wantRows || dead[fmt.Sprint(n)] != 1-wantRows {
			found = append(found, fmt.Sprintf("record %d has %d rows and %d dead letters", n, written[n], dead[fmt.Sprint(n)]))
		}
	}
	return violations(append(found, misplaced...))
}
