//go:build long

package jobexec

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"queenmq/queen/client"
)

func TestNewSaysWhyAProgramCannotStart(t *testing.T) {
	t.Parallel()
	file := func(content string, mode os.FileMode) string {
		path := filepath.Join(t.TempDir(), "program")
		if err := os.WriteFile(path, []byte(content), mode); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for name, text := range map[string]string{
		"no-such-program":              "no such program; check its name",
		"echo hello":                   "give each argument separately",
		"program.go":                   "write ./ before",
		t.TempDir():                    "is a directory",
		file("#!/bin/sh\n", 0o600):     "chmod +x",
		file("echo\n", 0o700):          "such as #!/bin/sh",
		file("#!/bin/sh\r\n", 0o700):   "Windows line endings",
		file("#!/no/such -e\n", 0o700): `"/no/such" does not exist`,
		file("#!/usr/bin/env no-such-program\n", 0o700): "is not in PATH",
	} {
		if _, err := New(Config{Command: []string{name}}); !errors.Is(err, ErrCannotStart) || !strings.Contains(err.Error(), text) {
			t.Errorf("%s: %v, want %q", name, err, text)
		}
	}
}

func TestNoMetadataKeepsAProgramFromStarting(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	p, err := New(Config{
		Command: []string{"sh", "-c", "env | grep ^QUEEN_JOB_ | sort"}, Env: append(os.Environ(), "QUEEN_JOB_TRACE_ID=inherited"),
		Stdout: &out, Stderr: io.Discard, Stop: func(err error) { t.Error(err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	job := &client.Job{Attempt: 2, Offset: 7, PartitionID: 5, LeaseID: "l", Message: client.Message{
		Queue: "q", Partition: "$(p)", ID: "a\x00b", Key: make([]byte, 1<<20), Payload: make([]byte, 1<<20),
		Headers: []client.Header{{Key: "nul", Value: []byte{0}}, {Key: "\xff"}},
	}}
	const want = `QUEEN_JOB_ATTEMPT=2
QUEEN_JOB_CREATED_AT=0001-01-01T00:00:00.000Z
QUEEN_JOB_GROUP=__QUEUE_MODE__
QUEEN_JOB_HEADERS=[{"key":"nul","value":"\u0000"},{"keyBase64":"/w==","value":null}]
QUEEN_JOB_ID_BASE64=YQBi
QUEEN_JOB_LAST_ATTEMPT=false
QUEEN_JOB_OFFSET=7
QUEEN_JOB_OMITTED=QUEEN_JOB_KEY
QUEEN_JOB_PARTITION=$(p)
QUEEN_JOB_PARTITION_ID=5
QUEEN_JOB_QUEUE=q
`
	if err := p.Handle(t.Context(), job); err != nil || out.String() != want {
		t.Errorf("%v; the program got:\n%s", err, &out)
	}
	if env := strings.Join(jobVariables(job, &Config{RequireComplete: true}), " "); !strings.Contains(env, "QUEEN_JOB_LEASE_ID=l ") {
		t.Errorf("a program that must complete its job lacks the lease: %s", env)
	}
}

// slowReader takes its time over each write, like a pager.
type slowReader struct{ got bytes.Buffer }

func (r *slowReader) Write(b []byte) (int, error) {
	<-time.After(200 * time.Millisecond)
	return r.got.Write(b)
}

func TestASlowReaderGetsAllOutputOfAFinishedProgram(t *testing.T) {
	t.Parallel()
	var out slowReader
	p, err := New(Config{Command: []string{"seq", "20000"}, Stdout: &out, Stderr: io.Discard, Stop: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	p.killDelay = time.Millisecond
	if err := p.Handle(t.Context(), &client.Job{}); err != nil || strings.Count(out.got.String(), "\n") != 20000 {
		t.Errorf("%v; got %d lines, want 20000", err, strings.Count(out.got.String(), "\n"))
	}
}

func TestAResultThatABackgroundProcessMayContinueFailsTheJob(t *testing.T) {
	t.Parallel()
	p, err := New(Config{Command: []string{"sh", "-c", "sleep 600 & echo 1"}, Env: os.Environ(), ResultQueue: "r", Stdout: io.Discard, Stderr: io.Discard})
	if err != nil {
		t.Fatal(err)
	}
	p.killDelay = time.Millisecond
	if err := p.Handle(t.Context(), &client.Job{}); err == nil || !strings.Contains(err.Error(), "background process") {
		t.Errorf("got %v, want an error that names the background process", err)
	}
}

func TestOutputIsPassedOnInWholeLinesAndEscapedOnATerminal(t *testing.T) {
	t.Parallel()
	var got bytes.Buffer
	out := newOutput("stdout", &got, time.Hour, nil)
	out.terminal = true
	r := newRelay(t.Context(), killDelay, slog.Default())
	defer r.close()
	a, b := r.to(out), r.to(out)
	_, _ = io.WriteString(a, "one ")
	_, _ = io.WriteString(b, "\x1b[2J\ttwo\nlast")
	_, _ = io.WriteString(a, "line\n")
	b.flush()
	if want := "\\x1b[2J\ttwo\none line\nlast"; got.String() != want {
		t.Errorf("got %q, want %q", &got, want)
	}
}

// writerFunc is an output whose reader is the test.
type writerFunc func([]byte)

func (f writerFunc) Write(b []byte) (int, error) {
	f(b)
	return len(b), nil
}

func TestABlockedOutputIsLoggedAndFailsTheJob(t *testing.T) {
	t.Parallel()
	for _, script := range []string{"echo done", "yes"} {
		logged, stopped := make(chan string, 1), make(chan error, 1)
		p, err := New(Config{
			Command: []string{"sh", "-c", script}, Env: os.Environ(), Stdout: writerFunc(func([]byte) { <-t.Context().Done() }), Stderr: io.Discard,
			OutputTimeout: 200 * time.Millisecond, Stop: func(err error) { stopped <- err },
			Log: slog.New(slog.NewTextHandler(writerFunc(func(b []byte) { logged <- string(b) }), nil)),
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := p.Handle(t.Context(), &client.Job{Message: client.Message{ID: "a"}}); err == nil || !strings.Contains(err.Error(), "stdout has blocked for 200ms") {
			t.Fatalf("%s: got %v, want an error that names the output", script, err)
		}
		if line, err := <-logged, <-stopped; !strings.Contains(line, "id=a") || !errors.Is(err, ErrOutputClosed) {
			t.Errorf("%s: logged %q and stopped with %v", script, line, err)
		}
	}
}

func TestACanceledJobDoesNotWaitForABlockedOutput(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	blocked := writerFunc(func([]byte) {
		cancel()
		<-t.Context().Done()
	})
	p, err := New(Config{Command: []string{"yes"}, Stdout: blocked, Stderr: io.Discard, OutputTimeout: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	p.killDelay = time.Millisecond
	if err := p.Handle(ctx, &client.Job{}); err == nil || !strings.Contains(err.Error(), "stdout did not take") {
		t.Errorf("got %v, want an error that names the output", err)
	}
}

func TestASteadyReaderIsNotTakenForABlockedOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var got, logged bytes.Buffer
		steady := writerFunc(func(b []byte) {
			<-time.After(time.Duration(len(b)) * time.Second / 800)
			got.Write(b)
		})
		out := newOutput("stdout", steady, outputTimeout, func(err error) { t.Error(err) })
		lines := strings.Repeat("a short line\n", 5000) + strings.Repeat("x", 60_000) + "\n"
		var jobs sync.WaitGroup
		for range 2 { // one waits for the other's turn
			jobs.Go(func() {
				r := newRelay(t.Context(), 0, slog.New(slog.NewTextHandler(&logged, nil)))
				defer r.close()
				_, _ = io.WriteString(r.to(out), lines)
				if err := r.err(); err != nil {
					t.Error(err)
				}
			})
		}
		jobs.Wait()
		out.slot <- struct{}{}
		if got.String() != lines+lines || logged.Len() > 0 {
			t.Errorf("got %d bytes, want %d in order; logged %q", got.Len(), 2*len(lines), &logged)
		}
	})
}

func TestOutputIsCutBetweenLinesAndNotAtAllForAFile(t *testing.T) {
	t.Parallel()
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	text := strings.Repeat(strings.Repeat("x", 999)+"\n", 10)
	for w, want := range map[io.Writer]int{io.Discard: 4000, file: len(text)} {
		if got := len(newOutput("stdout", w, time.Hour, nil).nextPiece(text)); got != want {
			t.Errorf("%T: the first write has %d bytes, want %d", w, got, want)
		}
	}
}
