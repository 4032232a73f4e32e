package main

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"steps"
)

const dedupPartitions = 6

// dedupSteps test Queen's deduplication with an exactly-once source. It copies a file to a topic whose
// ids are unique across its partitions. The records have no key, and each line is its own id.
func (p *program) dedupSteps() []steps.Step {
	p.moreProperties = "exactly.once.source.support=enabled\n"
	return []steps.Step{
		{Name: "start-worker", Run: p.startWorker},
		{Name: "source", Run: p.startSource},
		{Name: "offsets-reset", Run: p.resendAfterReset},
		{Name: "killed-in-transaction", Run: p.killInTransaction},
		{Name: "restart-worker", Run: p.startWorker},
		{Name: "resend-after-kill", Run: p.resendAfterKill},
		{Name: "stop-worker", Run: p.stopWorker},
	}
}

var (
	commitEachPoll = map[string]string{"transaction.boundary": "poll"}
	// commitAtStop keeps the transaction open until the task stops.
	commitAtStop = map[string]string{"transaction.boundary": "interval", "transaction.boundary.interval.ms": "600000"}
)

func (p *program) topic() string      { return p.name + "-lines" }
func (p *program) sourcePath() string { return "/connectors/" + p.name + "-source" }

func (p *program) configureSource(ctx context.Context, boundary map[string]string) error {
	config := map[string]string{
		"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "tasks.max": "1",
		"file": p.source(), "topic": p.topic(), "batch.size": "70", "exactly.once.support": "required",
		"transforms":              "hoist,id,line",
		"transforms.hoist.type":   "org.apache.kafka.connect.transforms.HoistField$Value",
		"transforms.hoist.field":  "line",
		"transforms.id.type":      "org.apache.kafka.connect.transforms.HeaderFrom$Value",
		"transforms.id.fields":    "line",
		"transforms.id.headers":   "id",
		"transforms.id.operation": "copy",
		"transforms.line.type":    "org.apache.kafka.connect.transforms.ExtractField$Value",
		"transforms.line.field":   "line",
		// Small batches spread the records, so that a resent one lands in another partition.
		"producer.override.batch.size": "512",
		// The restart must end the open transaction, not its timeout.
		"producer.override.transaction.timeout.ms": "600000",
	}
	maps.Copy(config, boundary)
	return p.request(ctx, http.MethodPut, "/config", config)
}

// request repeats a request about the source, because a worker refuses requests during a rebalance.
func (p *program) request(ctx context.Context, method, path string, body any) error {
	return steps.Wait(ctx, method+" "+path, func() (bool, error) {
		_, err := p.workers[0].call(ctx, method, p.sourcePath()+path, body)
		return err == nil, err
	})
}

func (p *program) startSource(ctx context.Context) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(p.broker))
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = kadm.NewClient(client).CreateTopic(ctx, dedupPartitions, 1, map[string]*string{
		"queen.dedup.source": new("header:id"), "queen.dedup.window.seconds": new("3600"), "queen.dedup.scope": new("queue"),
	}, p.topic())
	if err != nil {
		return err
	}
	if err := p.appendLines(); err != nil {
		return err
	}
	if err := p.configureSource(ctx, commitEachPoll); err != nil {
		return err
	}
	return p.wantCopies(ctx, kgo.ReadCommitted(), 1)
}

// rewind makes the source send the whole file again. New lines at its end show when it has done so.
func (p *program) rewind(ctx context.Context, boundary map[string]string) error {
	if err := p.request(ctx, http.MethodPut, "/stop", nil); err != nil {
		return err
	}
	if err := p.request(ctx, http.MethodDelete, "/offsets", nil); err != nil {
		return err
	}
	if err := p.appendLines(); err != nil {
		return err
	}
	if err := p.configureSource(ctx, boundary); err != nil {
		return err
	}
	return p.request(ctx, http.MethodPut, "/resume", nil)
}

func (p *program) resendAfterReset(ctx context.Context) error {
	if err := p.rewind(ctx, commitEachPoll); err != nil {
		return err
	}
	return p.wantCopies(ctx, kgo.ReadCommitted(), 1)
}

// killInTransaction kills the worker in a transaction of duplicates and new lines.
func (p *program) killInTransaction(ctx context.Context) error {
	if err := p.rewind(ctx, commitAtStop); err != nil {
		return err
	}
	if err := p.wantCopies(ctx, kgo.ReadUncommitted(), 1); err != nil {
		return err
	}
	p.workers[0].end(syscall.SIGKILL)
	p.workers = nil
	return nil
}

// resendAfterKill checks that the next worker aborts the open transaction, and stores its lines again.
func (p *program) resendAfterKill(ctx context.Context) error {
	if err := p.wantCopies(ctx, kgo.ReadUncommitted(), 2); err != nil {
		return err
	}
	if err := p.configureSource(ctx, commitEachPoll); err != nil {
		return err
	}
	return p.wantCopies(ctx, kgo.ReadCommitted(), 1)
}

func (p *program) stopWorker(context.Context) error {
	for _, w := range p.workers {
		w.end(syscall.SIGTERM)
	}
	return os.RemoveAll(p.dir)
}

// wantCopies waits until the topic has the given number of copies of each line of the latest
// appendLines. It must then have exactly that many, and one copy of each earlier line.
func (p *program) wantCopies(ctx context.Context, isolation kgo.IsolationLevel, copies int) error {
	all := strings.Split(strings.TrimSuffix(p.written.String(), "\n"), "\n")
	earlier, latest := all[:len(all)-lines], all[len(all)-lines:]
	client, err := kgo.NewClient(kgo.SeedBrokers(p.broker), kgo.ConsumeTopics(p.topic()), kgo.FetchIsolationLevel(isolation),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer client.Close()
	got := map[string]int{}
	readUntil := func(done func() bool) error {
		for !done() {
			fetches := client.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return fmt.Errorf("read %d distinct values; the source has %d lines: %w", len(got), len(all), err)
			}
			fetches.EachRecord(func(r *kgo.Record) { got[string(r.Value)]++ })
		}
		return nil
	}
	err = readUntil(func() bool { return !slices.ContainsFunc(latest, func(line string) bool { return got[line] < copies }) })
	if err != nil {
		return err
	}
	// A last record in each partition shows that no copy is still to come.
	last := steps.Name("last")
	for i := range int32(dedupPartitions) {
		results := client.ProduceSync(ctx, &kgo.Record{Topic: p.topic(), Partition: i, Value: []byte(last)})
		if err := results.FirstErr(); err != nil {
			return err
		}
	}
	if err := readUntil(func() bool { return got[last] == dedupPartitions }); err != nil {
		return err
	}
	for i, line := range all {
		want := copies
		if i < len(earlier) {
			want = 1
		}
		if got[line] != want {
			return fmt.Errorf("read %q %d times, want %d", line, got[line], want)
		}
	}
	return nil
}
