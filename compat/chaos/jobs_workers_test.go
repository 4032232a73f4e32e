//go:build long

package chaos

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"queenmq/queen/client"
)

const jobsLease = 2 * time.Second

// killableWorker is a worker of the jobs workload. Its methods are safe for concurrent use.
type killableWorker interface {
	// killAndRestart ends the worker without a word to the brokers, and starts another.
	killAndRestart() error
	// freeze suspends the worker while pause runs.
	freeze(pause func())
}

// goWorker is a client.Worker in this process. It is killed and frozen through its network.
type goWorker struct {
	*jobs
	stage *jobStage

	mu   sync.Mutex // guards line and stop
	line *workerLine
	stop context.CancelFunc
}

// workerLine is a transport that can be cut or held.
type workerLine struct {
	http.Transport
	cut  atomic.Bool
	held sync.RWMutex
}

func (l *workerLine) RoundTrip(r *http.Request) (*http.Response, error) {
	l.held.RLock()
	cut := l.cut.Load()
	l.held.RUnlock()
	if cut {
		return nil, errors.Join(errors.New("the worker is dead"), r.Body.Close())
	}
	return l.Transport.RoundTrip(r)
}

func (j *jobs) startGoWorker(st *jobStage) killableWorker {
	w := &goWorker{jobs: j, stage: st}
	j.must(w.start())
	return w
}

func (w *goWorker) start() error {
	line, cfg := &workerLine{}, w.site.clientConfig()
	line.TLSClientConfig, cfg.Transport = cfg.TLS, line
	worker, err := client.NewWorker(client.WorkerConfig{
		URLs: w.urls, Client: cfg, Queue: w.stage.queue, Group: w.stage.group, Unordered: w.stage.unordered,
		Concurrency: 4, Lease: w.lease(jobsLease), ShutdownTimeout: time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	}, w.stage.handle)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(w.ctx)
	w.line, w.stop = line, stop
	w.clients.Go(func() { w.report("the Go worker of "+w.stage.group, worker.Run(ctx)) })
	return nil
}

func (w *goWorker) killAndRestart() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.line.cut.Store(true)
	w.stop()
	return w.start()
}

func (w *goWorker) freeze(pause func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.line.held.Lock()
	defer w.line.held.Unlock()
	pause()
}

// processWorker is queen work, which prefers the last broker.
type processWorker struct {
	*jobs
	stage *jobStage

	mu  sync.Mutex // guards cmd
	cmd *exec.Cmd
}

func (j *jobs) startProcessWorker(st *jobStage) killableWorker {
	w := &processWorker{jobs: j, stage: st}
	j.must(w.start())
	return w
}

func (w *processWorker) start() error {
	cmd := w.command(w.ctx, "work", w.stage.queue, "--url", w.urls[1], "--fallback-url", w.urls[0],
		"--group", w.stage.group, fmt.Sprint("--unordered=", w.stage.unordered), "--concurrency", "2", "--lease", w.lease(jobsLease).String(),
		"--result-queue", w.stage.results(), "--", "sh", "-c", jobScript, w.stage.ran)
	var log bytes.Buffer
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		return err
	}
	w.cmd = cmd
	w.clients.Go(func() {
		err := cmd.Wait()
		if killed := cmd.ProcessState.ExitCode() == -1; !killed || bytes.Contains(log.Bytes(), []byte("DATA RACE")) {
			w.Errorf("queen work for %s ended with %v:\n%s", w.stage.group, err, &log)
		}
	})
	return nil
}

func (w *processWorker) killAndRestart() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return errors.Join(w.cmd.Process.Kill(), w.start())
}

func (w *processWorker) freeze(pause func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.report("SIGSTOP", w.cmd.Process.Signal(syscall.SIGSTOP))
	pause()
	w.report("SIGCONT", w.cmd.Process.Signal(syscall.SIGCONT))
}
