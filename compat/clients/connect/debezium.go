package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"
	"steps"
)

// Every event is inserted for two aggregate types. Only the first has a topic that deduplicates.
const (
	deduplicatedType = "customer"
	plainType        = "plain"
)

const eventsPerRound = 200

// outbox tests Debezium's outbox router. The database at DATABASE_URL and the broker must be set up
// as in docs/debezium.md.
type outbox struct {
	*program
	connector json.RawMessage
	rounds    int // of inserts
}

func (o *outbox) steps() []steps.Step {
	o.moreProperties = "plugin.discovery=service_load\n" // scanning all jars can take a minute
	return []steps.Step{
		{Name: "start-worker", Run: o.startWorker},
		{Name: "snapshot-and-stream", Run: o.startConnector},
		{Name: "quiet-slot-advances", Run: o.awaitSlot},
		{Name: "stop-saving-offsets", Run: o.restartWithoutFlushes},
		{Name: "killed-after-sending", Run: o.sendAndKill},
		{Name: "restart-worker", Run: o.startWorker},
		{Name: "copies-without-dedup", Run: o.wantResentEvents},
		{Name: "exactly-once", Run: o.wantEachEventOnce},
		{Name: "stop-worker", Run: o.stopWorker},
	}
}

func psql(ctx context.Context, sql string) (string, error) {
	out, err := exec.CommandContext(ctx, "psql", "-XAtc", sql, os.Getenv("DATABASE_URL")).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", sql, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

// insert adds a round of events, whose payloads are consecutive numbers. Each round uses all keys.
func (o *outbox) insert(ctx context.Context) error {
	first := o.rounds * eventsPerRound
	o.rounds++
	_, err := psql(ctx, fmt.Sprintf(`INSERT INTO public.outbox_events (aggregatetype, aggregateid, payload)
		SELECT t, n %% 20, to_jsonb(n) FROM generate_series(%d, %d) n, unnest(ARRAY['%s', '%s']) t ORDER BY n`,
		first, first+eventsPerRound-1, deduplicatedType, plainType))
	return err
}

// deliver inserts a round of events, and waits until both topics have them.
func (o *outbox) deliver(ctx context.Context) error {
	err := o.insert(ctx)
	for _, aggregateType := range []string{deduplicatedType, plainType} {
		if err == nil {
			_, err = o.countCopies(ctx, aggregateType)
		}
	}
	return err
}

func (o *outbox) startConnector(ctx context.Context) error {
	if err := o.request(ctx, http.MethodPut, "/config", o.connector); err != nil {
		return err
	}
	if _, err := o.countCopies(ctx, deduplicatedType); err != nil { // waits for the manual's event
		return err
	}
	return o.deliver(ctx)
}

// awaitSlot waits until the slot has passed a WAL position that follows the last event.
func (o *outbox) awaitSlot(ctx context.Context) error {
	if _, err := psql(ctx, `SELECT queen.push('other', '1')`); err != nil {
		return err
	}
	position, err := psql(ctx, `SELECT pg_current_wal_lsn()`)
	if err != nil {
		return err
	}
	return steps.Wait(ctx, "the slot passes "+position, func() (bool, error) {
		passed, err := psql(ctx, `SELECT confirmed_flush_lsn > '`+position+`' FROM pg_replication_slots, pg_sleep(0.5)`)
		return passed == "t", err
	})
}

// restartWithoutFlushes makes sure that the kill comes before the worker has saved its offsets.
func (o *outbox) restartWithoutFlushes(ctx context.Context) error {
	o.workers[0].end(syscall.SIGTERM)
	o.workers = nil
	o.moreProperties += "offset.flush.interval.ms=3600000\n"
	return o.startWorker(ctx)
}

// sendAndKill also inserts a last round, which follows all resent events in each partition.
func (o *outbox) sendAndKill(ctx context.Context) error {
	if err := o.deliver(ctx); err != nil {
		return err
	}
	o.workers[0].end(syscall.SIGKILL)
	o.workers = nil
	return o.insert(ctx)
}

func (o *outbox) wantResentEvents(ctx context.Context) error {
	copies, err := o.countCopies(ctx, plainType)
	if err == nil && copies < eventsPerRound {
		return fmt.Errorf("the topic has %d copies, want at least %d", copies, eventsPerRound)
	}
	return err
}

func (o *outbox) wantEachEventOnce(ctx context.Context) error {
	copies, err := o.countCopies(ctx, deduplicatedType)
	if err == nil && copies > 0 {
		return fmt.Errorf("the topic has %d copies, want none", copies)
	}
	return err
}

// countCopies reads a topic until it has seen every row of the aggregate type, and returns the number
// of repeated records. Each record must have the id, key and payload of a row.
func (o *outbox) countCopies(ctx context.Context, aggregateType string) (copies int, err error) {
	rows, err := psql(ctx, `SELECT id, aggregateid, payload FROM public.outbox_events WHERE aggregatetype = '`+aggregateType+`'`)
	if err != nil {
		return 0, err
	}
	seen := map[string]bool{}
	for row := range strings.SplitSeq(rows, "\n") {
		seen[row] = false
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(o.broker), kgo.ConsumeTopics("outbox.event."+aggregateType))
	if err != nil {
		return 0, err
	}
	defer client.Close()
	for missing := len(seen); missing > 0; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return 0, fmt.Errorf("%d of %d events are missing: %w", missing, len(seen), err)
		}
		for _, r := range fetches.Records() {
			row := asRow(r)
			switch repeated, known := seen[row]; {
			case !known:
				return 0, fmt.Errorf("the record %q is not in the outbox", row)
			case repeated:
				copies++
			default:
				seen[row] = true
				missing--
			}
		}
	}
	return copies, nil
}

// asRow formats a record as psql prints its row.
func asRow(r *kgo.Record) string {
	var id []byte
	for _, h := range r.Headers {
		if h.Key == "id" {
			id = h.Value
		}
	}
	return fmt.Sprintf("%s|%s|%s", id, r.Key, r.Value)
}
