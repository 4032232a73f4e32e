// Command connect-client tests Kafka Connect. Distributed workers, which keep their configs,
// offsets and status in compacted topics, copy a file to a topic and the topic to another
// file. CLASSPATH must list the worker's jars. With CONNECT_DEDUP set, it runs the steps of dedup.go instead.
// With a connector's configuration in DEBEZIUM_CONNECTOR, it runs those of debezium.go.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"steps"
)

const lines = 300

// program holds the state that the steps share.
type program struct {
	broker, dir, name string
	moreProperties    string // of the workers
	workers           []*worker
	written           strings.Builder // the contents of the source file
}

func main() {
	p := &program{name: steps.Name("connect")}
	if len(os.Args) == 2 {
		p.broker = os.Args[1]
	}
	var err error
	p.dir, err = os.MkdirTemp("", "queen-connect-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	version := "unknown"
	if m := regexp.MustCompile(`connect-runtime-([0-9.]+)\.jar`).FindStringSubmatch(jars()); m != nil {
		version = m[1]
	}
	if os.Getenv("CONNECT_DEDUP") != "" {
		steps.Main(version, p.dedupSteps()...)
	}
	if connector := os.Getenv("DEBEZIUM_CONNECTOR"); connector != "" {
		o := &outbox{program: p, connector: json.RawMessage(connector)}
		steps.Main(version, o.steps()...)
	}
	steps.Main(version,
		steps.Step{Name: "start-worker", Run: p.startWorker},
		steps.Step{Name: "file-to-file", Run: p.fileToFile},
		steps.Step{Name: "second-worker", Run: p.secondWorker},
		steps.Step{Name: "first-worker-killed", Run: p.firstWorkerKilled},
		steps.Step{Name: "all-workers-restarted", Run: p.allRestarted},
		steps.Step{Name: "offsets-and-reset", Run: p.offsets},
		steps.Step{Name: "delete", Run: p.remove},
	)
}

// jars lists the jars of the class path, whose last element may be a wildcard.
func jars() string {
	names, _ := filepath.Glob(filepath.Join(filepath.Dir(os.Getenv("CLASSPATH")), "*.jar"))
	return strings.Join(names, "\n")
}

// worker is one Connect process.
type worker struct {
	cmd  *exec.Cmd
	url  string
	log  bytes.Buffer
	done chan struct{}
}

const properties = `bootstrap.servers=%[1]s
group.id=%[2]s
config.storage.topic=%[2]s-configs
offset.storage.topic=%[2]s-offsets
status.storage.topic=%[2]s-status
config.storage.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
offset.storage.partitions=5
status.storage.partitions=3
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
offset.flush.interval.ms=1000
session.timeout.ms=10000
heartbeat.interval.ms=1000
rebalance.timeout.ms=20000
scheduled.rebalance.max.delay.ms=1000
plugin.discovery=hybrid_warn
listeners=http://%[3]s
%[4]s`

// start runs a worker and waits until its REST API lists the connectors.
func (p *program) start(ctx context.Context) (*worker, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	addr := l.Addr().String()
	_ = l.Close() // the listener only served to find a free port
	file := filepath.Join(p.dir, strings.ReplaceAll(addr, ":", "-")+".properties")
	if err := os.WriteFile(file, fmt.Appendf(nil, properties, p.broker, p.name, addr, p.moreProperties), 0o600); err != nil {
		return nil, err
	}
	w := &worker{url: "http://" + addr, done: make(chan struct{})}
	w.cmd = exec.Command("java", "-XX:TieredStopAtLevel=1", "-Xmx384m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"org.apache.kafka.connect.cli.ConnectDistributed", file)
	w.cmd.Stdout, w.cmd.Stderr = &w.log, &w.log
	if err := w.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		_ = w.cmd.Wait() // its state is in ProcessState
		close(w.done)
	}()
	err = steps.Wait(ctx, "the worker answers", func() (bool, error) {
		select {
		case <-w.done:
			return false, fmt.Errorf("it ended: %s", tail(w.log.String()))
		default:
		}
		_, err := w.call(ctx, http.MethodGet, "/connectors", nil)
		return err == nil, err
	})
	return w, err
}

func tail(s string) string { return s[max(0, len(s)-600):] }

// end signals a worker and waits for it to exit. It kills the worker after 30 s.
func (w *worker) end(s syscall.Signal) {
	_ = w.cmd.Process.Signal(s) // it may have exited
	select {
	case <-w.done:
	case <-time.After(30 * time.Second):
		_ = w.cmd.Process.Kill()
		<-w.done
	}
}

func (w *worker) call(ctx context.Context, method, path string, body any) ([]byte, error) {
	var b []byte
	if body != nil {
		var err error
		b, err = json.Marshal(body)
		if err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, w.url+path, bytes.NewReader(b))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= 300 {
		err = fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, tail(string(got)))
	}
	return got, err
}

func (p *program) startWorker(ctx context.Context) error {
	w, err := p.start(ctx)
	if w != nil {
		p.workers = append(p.workers, w)
	}
	return err
}

func (p *program) source() string { return filepath.Join(p.dir, "source.txt") }
func (p *program) sink() string   { return filepath.Join(p.dir, "sink.txt") }

// appendLines appends unique lines to the source.
func (p *program) appendLines() error {
	f, err := os.OpenFile(p.source(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	var b strings.Builder
	for i := range lines {
		fmt.Fprintf(&b, "line %d behind %d bytes\n", i, p.written.Len())
	}
	p.written.WriteString(b.String())
	if _, err := f.WriteString(b.String()); err != nil {
		return err
	}
	return f.Close()
}

// copied appends lines to the source and waits for them at the end of the sink.
func (p *program) copied(ctx context.Context) error {
	if err := p.appendLines(); err != nil {
		return err
	}
	want := p.written.String()
	return steps.Wait(ctx, "the sink has what the source has", func() (bool, error) {
		got, err := os.ReadFile(p.sink())
		if err != nil {
			return false, err
		}
		// Delivery is at least once: after a worker is killed, some lines may be copied again.
		return distinct(string(got)) == want, fmt.Errorf("the source has %d bytes, the sink %d", len(want), len(got))
	})
}

// distinct removes repeated lines. Every line of the source is unique.
func distinct(s string) string {
	seen := map[string]bool{}
	var b strings.Builder
	for line := range strings.Lines(s) {
		if !seen[line] {
			seen[line] = true
			b.WriteString(line)
		}
	}
	return b.String()
}

func (p *program) fileToFile(ctx context.Context) error {
	connectors := map[string]map[string]string{
		"source": {
			"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "tasks.max": "1",
			"file": p.source(), "topic": p.name + "-lines",
		},
		"sink": {
			"connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector", "tasks.max": "1",
			"file": p.sink(), "topics": p.name + "-lines",
		},
	}
	for name, config := range connectors {
		if _, err := p.workers[0].call(ctx, http.MethodPut, "/connectors/"+p.name+"-"+name+"/config", config); err != nil {
			return err
		}
	}
	return p.copied(ctx)
}

// running waits until worker w reports both connectors and their tasks as running.
func (p *program) running(ctx context.Context, w *worker) error {
	return steps.Wait(ctx, "all connectors run", func() (bool, error) {
		b, err := w.call(ctx, http.MethodGet, "/connectors?expand=status", nil)
		if err != nil {
			return false, err
		}
		return strings.Count(string(b), `"RUNNING"`) == 4, fmt.Errorf("they are %s", b)
	})
}

func (p *program) secondWorker(ctx context.Context) error {
	if err := p.startWorker(ctx); err != nil {
		return err
	}
	if err := p.running(ctx, p.workers[1]); err != nil {
		return err
	}
	return p.copied(ctx)
}

func (p *program) firstWorkerKilled(ctx context.Context) error {
	p.workers[0].end(syscall.SIGKILL)
	if err := p.copied(ctx); err != nil {
		return err
	}
	return p.running(ctx, p.workers[1])
}

// allRestarted checks that a new worker recovers the connectors and offsets from the topics alone.
func (p *program) allRestarted(ctx context.Context) error {
	p.workers[1].end(syscall.SIGTERM)
	p.workers = nil
	if err := p.startWorker(ctx); err != nil {
		return err
	}
	if err := p.running(ctx, p.workers[0]); err != nil {
		return err
	}
	return p.copied(ctx)
}

func (p *program) offsets(ctx context.Context) error {
	w, path := p.workers[0], "/connectors/"+p.name+"-sink"
	want := fmt.Sprintf(`"kafka_offset":%d`, strings.Count(p.written.String(), "\n"))
	if err := steps.Wait(ctx, "the sink's position is told", func() (bool, error) {
		b, err := w.call(ctx, http.MethodGet, path+"/offsets", nil)
		var n int
		if m := regexp.MustCompile(`"kafka_offset":(\d+)`).FindSubmatch(b); m != nil {
			_, _ = fmt.Sscan(string(m[1]), &n) // the pattern matched only digits
		}
		// A source that was killed may have written some lines twice.
		return n >= strings.Count(p.written.String(), "\n"), fmt.Errorf("it is %s, want %s: %w", b, want, err)
	}); err != nil {
		return err
	}
	if _, err := w.call(ctx, http.MethodPut, path+"/stop", nil); err != nil {
		return err
	}
	// The offsets can be reset only once the sink's group is empty.
	return steps.Wait(ctx, "positions are reset", func() (bool, error) {
		_, err := w.call(ctx, http.MethodDelete, path+"/offsets", nil)
		return err == nil, err
	})
}

func (p *program) remove(ctx context.Context) error {
	w := p.workers[0]
	for _, name := range []string{"source", "sink"} {
		if _, err := w.call(ctx, http.MethodDelete, "/connectors/"+p.name+"-"+name, nil); err != nil {
			return err
		}
	}
	err := steps.Wait(ctx, "no connectors are left", func() (bool, error) {
		b, err := w.call(ctx, http.MethodGet, "/connectors", nil)
		return string(b) == "[]", fmt.Errorf("there are %s: %w", b, err)
	})
	w.end(syscall.SIGTERM)
	if err != nil {
		return err
	}
	return os.RemoveAll(p.dir)
}
