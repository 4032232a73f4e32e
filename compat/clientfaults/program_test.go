//go:build clients

package clientfaults

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"queenmq/compat/testkit/process"
)

const (
	// sendInterval is the time between two records of a partition.
	sendInterval = time.Second
	// stageInterval is the time after which a producer starts on more partitions. It is longer than
	// a broker's heartbeat lasts, so the first new topic makes a producer learn the new leaders.
	stageInterval = 10 * time.Second
)

// program is the running program of one client.
type program struct {
	client
	workload
	rules       rules
	stopFeeding context.CancelFunc
	kill        func()

	mu     sync.Mutex
	events history // guarded by mu
	// unread counts the records that were fed to the program and are not sent yet. Guarded by mu.
	unread int
}

func (s *scenario) startProgram(c client, command []string, w workload) *program {
	cmd := exec.Command(command[0], slices.Concat(command[1:], []string{strings.Join(s.bootstrap, ","), w.group}, w.topics)...)
	if c.noAcks {
		cmd.Env = append(os.Environ(), "ACKS=0")
	}
	log := s.logFile(c.name)
	output, stdout := io.Pipe()
	cmd.Stdout, cmd.Stderr = stdout, log
	input, err := cmd.StdinPipe()
	must(s.T, err)
	child, err := process.Start(cmd, syscall.SIGKILL)
	must(s.T, err)

	alive, expectExit := context.WithCancel(s.Context())
	feeding, stopFeeding := context.WithCancel(alive)
	p := &program{client: c, workload: w, rules: rules{idempotent: c.idempotent}, stopFeeding: stopFeeding}
	var wg sync.WaitGroup
	if len(w.stages) > 0 {
		wg.Go(func() { p.feed(feeding, s, input) })
	}
	wg.Go(func() {
		defer func() { _ = output.Close() }()
		for lines := bufio.NewScanner(output); lines.Scan(); {
			fmt.Fprintf(log, "%.2f %s\n", s.now().Seconds(), lines.Text())
			p.record(s.now(), lines.Text())
		}
	})
	wg.Go(func() {
		<-child.Exited
		if alive.Err() == nil {
			fmt.Fprintln(stdout, "fatal the program ended:", cmd.ProcessState)
		}
		_ = stdout.Close()
	})
	p.kill = func() {
		expectExit()
		_ = cmd.Process.Kill() // it may have exited
		wg.Wait()
	}
	s.Cleanup(p.kill)
	return p
}

// feed gives the program a record for each partition in use, every s.interval. The second stage
// starts with the fault, so that a failing broker gets the first batches of a partition.
func (p *program) feed(ctx context.Context, s *scenario, input io.Writer) {
	pause(ctx, rand.N(s.interval)) // the fault finds each client at a different step
	for number := 0; pause(ctx, s.interval); number++ {
		stages := 1
		if began := s.faultBegan.Load(); began != nil {
			stages = min(2+int((s.now()-*began)/stageInterval), len(p.stages))
		}
		var ids []string
		for _, partition := range slices.Concat(p.stages[:stages]...) {
			ids = append(ids, fmt.Sprintf("%s/%d", partition, number))
		}
		p.mu.Lock()
		send := p.unread == 0 && !s.idle.Load() // a blocked producer gets no backlog
		if send {
			p.unread = len(ids)
		}
		p.mu.Unlock()
		if send {
			fmt.Fprintln(input, strings.Join(ids, " "))
		}
	}
}

func (p *program) record(at time.Duration, line string) {
	e, ok := parseEvent(at, line)
	if !ok {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.events = append(p.events, e)
	if e.kind == "sent" {
		p.unread--
	}
}

func (p *program) history() history {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clip(p.events)
}

func (p *program) reported(kind string) bool {
	return slices.ContainsFunc(p.history(), func(e event) bool { return e.kind == kind })
}

// flushed reports whether the producer has a result for every record that it was fed.
func (p *program) flushed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.unread == 0 && len(p.events.first("sent")) == len(p.events.first("acked"))+len(p.events.first("failed"))
}

func (p *program) stalledIn(span period) bool {
	producer, consumer := p.history().stalled(span)
	return len(producer)+len(consumer) > 0
}

// stalledLately reports whether the program has missed the latest requirement of progress.
func (p *program) stalledLately() bool { return p.stalledIn(p.rules.progress[len(p.rules.progress)-1]) }
