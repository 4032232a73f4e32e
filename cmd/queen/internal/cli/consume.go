package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/loginflags"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/parse"
	"queenmq/store/delay"
)

type consumeCommand struct {
	clientFlags

	Topic string `arg:"" help:"Topic or queue to read."`

	Partition []string `short:"p" placeholder:"NAME" help:"Read only these partitions."`
	Offset    string   `placeholder:"OFFSET" xor:"start" help:"Where to start in each partition: start, end, an offset, -N for the last N messages, +N for N after the start, or @TIME (default: start)."`
	From      string   `placeholder:"TIME" xor:"start" help:"Start at the first message with this timestamp or later, such as 2026-01-02 or -1h."`
	Follow    bool     `short:"f" help:"Wait for new messages instead of stopping at the end."`
	Num       int      `short:"n" placeholder:"N" help:"Stop after this many messages."`
	Values    bool     `help:"Print only the values, one per line, regardless of --output."`

	Decode         bool   `help:"Decode Avro, Protobuf and JSON Schema keys and values with the broker's schema registry, unless --schema-registry names another."`
	SchemaRegistry string `placeholder:"URL" help:"Decode Avro, Protobuf and JSON Schema keys and values with this schema registry."`
	loginflags.RegistryFlags

	start func(p *partitionInfo) int64 // the first offset to read; set by Validate
	at    *time.Time                   // the start time, if there is one; set by Validate
	last  int64                        // N of --offset -N; set by Validate
}

const (
	fetchPartitionsMax = 1000        // per request
	followInterval     = time.Second // between checks for new partitions, and between retries
)

// Validate parses the start position.
func (c *consumeCommand) Validate() error {
	if c.Num < 0 {
		return fmt.Errorf("--num is %d, must not be negative", c.Num)
	}
	if err := c.Registry(c.SchemaRegistry).Validate(); err != nil {
		return err
	}
	n, err := strconv.ParseInt(c.Offset, 10, 64)
	switch offset := strings.ToLower(c.Offset); {
	case c.From != "" && offset != "": // kong reports the conflict
	case c.From != "" || strings.HasPrefix(offset, "@"):
		at, err := parse.Time(c.From+strings.TrimPrefix(c.Offset, "@"), time.Now())
		if err != nil {
			return fmt.Errorf("the start time %w", err)
		}
		c.at, c.start = &at, func(p *partitionInfo) int64 { return p.Offset }
	case slices.Contains([]string{"", "start", "beginning", "earliest", "oldest"}, offset):
		c.start = func(p *partitionInfo) int64 { return p.Start }
	case slices.Contains([]string{"end", "latest", "newest"}, offset):
		c.start = func(p *partitionInfo) int64 { return p.End }
	case err != nil:
		return fmt.Errorf("--offset is %q, must be start, end, N, -N or +N; for a time, use --from", c.Offset)
	case offset[0] == '-':
		c.start = func(p *partitionInfo) int64 { return p.End }
		c.last = -max(n, -math.MaxInt64)
	case offset[0] == '+':
		c.start = func(p *partitionInfo) int64 { return p.Start + min(n, p.End) }
	default:
		c.start = func(*partitionInfo) int64 { return n }
	}
	return c.clientFlags.Validate()
}

// cursor is the read position in one partition. Its exported fields form a fetch entry.
type cursor struct {
	Queue     string `json:"queue"`
	Partition string `json:"partition"`
	Offset    int64  `json:"offset"`
	first     int64  // the log start offset when the partition was listed
	end       int64  // the offset at which to stop
	deleted   bool   // the partition was idle, and is gone
}

// consumer is a running consume command.
type consumer struct {
	*consumeCommand
	env      *command.Env
	out      *recordPrinter
	emit     func(*cursor, *fetchedRecord) // receives each message
	cursors  []*cursor
	listed   int // the number of partitions seen, selected or not
	listedAt time.Time
	// With either of these, a new partition may have any number.
	deletesIdle bool // the queue deletes idle partitions
	gaps        bool // the listed numbers have gaps
	printed     int
}

// Run prints messages. It takes no leases and commits no offsets.
func (c *consumeCommand) Run(env *command.Env) error {
	registry, err := c.openRegistry(env)
	if err != nil {
		return err
	}
	defer registry.Close()
	r := &consumer{consumeCommand: c, env: env, out: newRecordPrinter(env, c, registry)}
	r.emit = func(cur *cursor, record *fetchedRecord) {
		r.out.print(cur, record)
		r.printed++
	}
	if err := r.addPartitions(c.at, c.start); err != nil {
		return err
	}
	for _, name := range c.Partition {
		if !slices.ContainsFunc(r.cursors, func(cur *cursor) bool { return cur.Partition == name }) {
			return command.Exit(command.ExitNotFound, fmt.Errorf("%q has no partition %q; %s", c.Topic, name, fixes["unknown_partition"]))
		}
	}
	if err := r.rewind(c.last); err != nil {
		return err
	}
	if c.Follow {
		return r.follow()
	}
	return r.drain()
}

func (r *consumer) done() bool { return r.Num > 0 && r.printed >= r.Num }

// addPartitions adds cursors for the partitions that have not been listed yet.
func (r *consumer) addPartitions(at *time.Time, start func(*partitionInfo) int64) error {
	known := map[string]bool{}
	if r.deletesIdle || r.gaps {
		r.listed, r.cursors = 0, slices.DeleteFunc(r.cursors, func(cur *cursor) bool { return cur.deleted })
		for _, cur := range r.cursors {
			known[cur.Partition] = true
		}
	}
	parts, err := r.partitionPages(r.env, r.listed, func(broker *client.Client, from int) (api.PartitionPage, error) {
		query := url.Values{"fromPartition": {itoa(from)}}
		if at == nil {
			return broker.Partitions(r.env.Ctx, r.Topic, query)
		}
		query.Set("at", at.UTC().Format(time.RFC3339Nano))
		return broker.Offsets(r.env.Ctx, r.Topic, query)
	})
	if err != nil {
		return err
	}
	r.gaps = false
	for _, p := range parts {
		cur := &cursor{Queue: r.Topic, Partition: p.Name, Offset: min(max(start(&p), p.Start), p.End), first: p.Start, end: p.End}
		if r.Follow {
			cur.end = math.MaxInt64
		}
		if !known[p.Name] && (len(r.Partition) == 0 || slices.Contains(r.Partition, p.Name)) {
			r.cursors = append(r.cursors, cur)
		}
		r.listed, r.gaps = p.Number+1, r.gaps || p.Number != r.listed
	}
	r.listedAt = time.Now()
	return nil
}

// checkDeletesIdle updates deletesIdle, unless the queue cannot be described.
func (r *consumer) checkDeletesIdle() {
	if q, err := r.describe(r.env, r.Topic); err == nil {
		seconds := string(optionValues(q.Options)["deleteIdlePartitionsSeconds"])
		r.deletesIdle = seconds != "" && seconds != "0"
	}
}

// drain reads up to the end offsets that the partitions had at the start.
func (r *consumer) drain() error {
	for cursors := range slices.Chunk(r.cursors, fetchPartitionsMax) {
		// A log can end in offsets that hold no message, so an empty fetch also means the end.
		for advanced := true; advanced && !r.done(); {
			cursors = slices.DeleteFunc(cursors, func(cur *cursor) bool { return cur.Offset >= cur.end || cur.deleted })
			var err error
			advanced, err = r.fetch(cursors, 0)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// follow reads until it is interrupted, and retries while the broker is unavailable.
func (r *consumer) follow() error {
	r.checkDeletesIdle()
	for failing := false; !r.done() && r.env.Ctx.Err() == nil; {
		err := r.poll()
		if err != nil && r.env.Ctx.Err() == nil {
			if exit, ok := errors.AsType[*command.ExitError](err); !ok || exit.Code != command.ExitRetry {
				return err
			}
			if !failing {
				notice(r.env, "retrying: %v", err)
			}
		}
		failing = err != nil
		if failing || len(r.cursors) == 0 {
			delay.Sleep(r.env.Ctx, followInterval)
		}
	}
	return nil
}

// poll fetches once from every partition, and waits only if none has messages.
func (r *consumer) poll() error {
	if time.Since(r.listedAt) >= followInterval || slices.ContainsFunc(r.cursors, func(cur *cursor) bool { return cur.deleted }) {
		if err := r.addPartitions(nil, func(p *partitionInfo) int64 { return p.Start }); err != nil {
			return err
		}
	}
	idle, left := true, len(r.cursors)
	for cursors := range slices.Chunk(r.cursors, fetchPartitionsMax) {
		var wait time.Duration
		left -= len(cursors)
		if left == 0 && idle {
			wait = followInterval
		}
		advanced, err := r.fetch(cursors, wait)
		if err != nil {
			return err
		}
		idle = idle && !advanced
	}
	if !idle { // rotate, so that busy partitions cannot fill every response
		r.cursors = append(r.cursors[1:], r.cursors[0])
	}
	return nil
}

// fetchEntry is the broker's result for one cursor.
type fetchEntry struct {
	Records []fetchedRecord `json:"records"`
	Start   int64           `json:"logStartOffset"`
	Error   string          `json:"error"`
	Message string          `json:"message"`
}

// fetch emits the next messages of some partitions and reports whether any cursor moved.
func (r *consumer) fetch(cursors []*cursor, wait time.Duration) (advanced bool, err error) {
	if len(cursors) == 0 {
		return false, nil
	}
	body, err := json.Marshal(map[string]any{"entries": cursors, "maxWaitMs": wait.Milliseconds(), "minBytes": 1, "base64": true})
	if err != nil {
		return false, err
	}
	var got struct{ Entries []fetchEntry }
	if err := r.post(r.env, "fetch", body, wait, &got); err != nil {
		return false, err
	}
	if len(got.Entries) != len(cursors) {
		return false, fmt.Errorf("the broker returned %d results for %d partitions", len(got.Entries), len(cursors))
	}
	for i := 0; i < len(cursors) && err == nil; i++ {
		before := cursors[i].Offset
		err = r.advance(cursors[i], &got.Entries[i])
		advanced = advanced || cursors[i].Offset > before
	}
	return advanced, errors.Join(err, r.out.flush())
}

// advance emits the records of an entry and moves its cursor past them.
func (r *consumer) advance(cur *cursor, entry *fetchEntry) error {
	unknown := entry.Error == "UNKNOWN_TOPIC_OR_PARTITION"
	if unknown && !r.deletesIdle {
		r.checkDeletesIdle()
	}
	switch {
	case unknown && r.deletesIdle: // if the queue is gone too, listing its partitions fails
		cur.deleted = true
	case entry.Error == "OFFSET_OUT_OF_RANGE" && entry.Start > cur.Offset:
		notice(r.env, "partition %q: offsets %d to %d were deleted before they were read", cur.Partition, cur.Offset, entry.Start-1)
		cur.Offset = entry.Start
	case slices.Contains([]string{"UNAVAILABLE", "TIMED_OUT", "OVERLOADED", "CLOSING"}, entry.Error):
		return command.Exit(command.ExitRetry, errors.New(entry.Message))
	case entry.Error != "":
		return fmt.Errorf("partition %q: %s", cur.Partition, entry.Message)
	}
	for i := range entry.Records {
		record := &entry.Records[i]
		if record.Offset < cur.end && !r.done() {
			r.emit(cur, record)
		}
		cur.Offset = record.Offset + 1
	}
	return nil
}
