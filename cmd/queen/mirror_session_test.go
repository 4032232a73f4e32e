//go:build long

package main

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

// mirrorWait limits the wait for a state, and allows for a busy machine.
const mirrorWait = 2 * time.Minute

// mirrorSession runs queen mirror with one broker as the Kafka source of another. Each test has
// topics and groups with a prefix of its own.
type mirrorSession struct {
	*testing.T
	source, target cliSession
	proxy          string // the address at which the mirror reads the source, if not its own
}

// runMirrorSessions runs subtests that share a source and a target.
func runMirrorSessions(t *testing.T, tests map[string]func(mirrorSession)) {
	var ready [2][]string
	for i := range ready {
		b := serve(t, openTempDir(t))
		defer b.end(t, os.Interrupt)
		ready[i] = readyPattern.FindStringSubmatch(b.ready)
	}
	var running sync.WaitGroup // the tests mostly wait, so all run at once
	defer running.Wait()
	for name, test := range tests {
		running.Go(func() {
			t.Run(name, func(t *testing.T) {
				test(mirrorSession{T: t, source: cliSession{t, ready[0][1], ready[0][2]}, target: cliSession{t, ready[1][1], ready[1][2]}})
			})
		})
	}
}

// mirror runs a subcommand on the topics and groups that match a pattern.
func (s mirrorSession) mirror(line, pattern string, wantCode int, wantOutput string) {
	s.Helper()
	s.target.expect(s.line(line, pattern), "", wantCode, wantOutput)
}

func (s mirrorSession) line(line, pattern string) string {
	if !strings.HasPrefix(line, "verify") {
		line += " --groups " + strings.TrimSuffix(pattern, "*") + "*"
	}
	return fmt.Sprintf("mirror %s --from %s --topics %s", line, cmp.Or(s.proxy, s.source.kafka), pattern)
}

// start runs a command until stop is called, which returns its exit code.
func (s cliSession) start(line string) (log *logs.Buffer, stop func() int) {
	ctx, cancel := context.WithCancel(s.Context())
	log, done, code := &logs.Buffer{}, make(chan struct{}), 0
	go func() {
		defer close(done)
		code = run(ctx, s.args(line), nil, io.Discard, log)
	}()
	stop = func() int { cancel(); <-done; return code }
	s.Cleanup(func() { stop() })
	return log, stop
}

// until polls text until it matches a pattern.
func (s cliSession) until(pattern string, text func() string) {
	s.Helper()
	want := regexp.MustCompile("(?s)" + pattern)
	poll.NoError(s, pattern, func() error {
		if got := text(); !want.MatchString(got) {
			return fmt.Errorf("got %.2000q", got)
		}
		return nil
	})
}

// eventually repeats a command until its output matches a pattern.
func (s cliSession) eventually(line, pattern string) {
	s.Helper()
	s.until(pattern, func() string {
		_, out, log := runQueen(s.args(line)...)
		return out + log
	})
}

func (s cliSession) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s cliSession) client(opts ...kgo.Opt) *kgo.Client {
	s.Helper()
	c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(s.kafka), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	s.must(err)
	s.Cleanup(c.Close)
	return c
}

func (s cliSession) api() *client.Client {
	s.Helper()
	c, err := client.New(client.Config{URL: "http://" + s.http})
	s.must(err)
	s.Cleanup(c.Close)
	return c
}

// write produces one record for each byte of values, to partition 0.
func (s cliSession) write(c *kgo.Client, topic, values string) {
	s.Helper()
	var records []*kgo.Record
	for _, v := range []byte(values) {
		records = append(records, &kgo.Record{Topic: topic, Key: []byte{v}, Value: slices.Repeat([]byte{v}, 100)})
	}
	s.must(c.ProduceSync(s.Context(), records...).FirstErr())
}

func (s cliSession) commit(group, topic string, offset int64) {
	s.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: -1, Metadata: "note"})
	s.must(kadm.NewClient(s.client()).CommitAllOffsets(s.Context(), group, offsets))
}

// committed returns a group's offset and metadata in partition 0.
func (s cliSession) committed(admin *kadm.Client, group, topic string) string {
	offsets, err := admin.FetchOffsets(s.Context(), group)
	o, _ := offsets.Lookup(topic, 0)
	return fmt.Sprint(o.At, " ", o.Metadata, " ", err)
}

// dump describes all that a consumer sees of a topic. It reads uncommitted records only on request.
func (s cliSession) dump(topic string, isolation kgo.IsolationLevel) []string {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), mirrorWait)
	defer cancel()
	c := s.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(isolation), kgo.KeepControlRecords())
	starts, err := kadm.NewClient(c).ListStartOffsets(ctx, topic)
	s.must(err)
	ends, err := kadm.NewClient(c).ListEndOffsets(ctx, topic)
	s.must(err)
	var lines []string
	unread := 0
	for n, end := range ends[topic] {
		lines = append(lines, fmt.Sprintf("%d holds %d to %d", n, starts[topic][n].Offset, end.Offset))
		if end.Offset > starts[topic][n].Offset {
			unread++
		}
	}
	for unread > 0 {
		fetches := c.PollFetches(ctx)
		s.must(fetches.Err())
		for _, r := range fetches.Records() {
			if !r.Attrs.IsControl() {
				lines = append(lines, fmt.Sprintf("%d@%d %d/%d %#.8v %#.8v %#v", r.Partition, r.Offset, r.Timestamp.UnixMilli(), r.Attrs.TimestampType(),
					r.Key, []any{r.Value == nil, crc32.ChecksumIEEE(r.Value)}, r.Headers))
			}
			if r.Offset == ends[topic][r.Partition].Offset-1 {
				unread--
			}
		}
	}
	slices.Sort(lines)
	return lines
}

// wantSame checks that any consumer of the target sees what a read_committed one sees on the source.
func (s mirrorSession) wantSame(topic string) {
	s.Helper()
	if got, want := s.target.dump(topic, kgo.ReadUncommitted()), s.source.dump(topic, kgo.ReadCommitted()); !slices.Equal(got, want) {
		s.Errorf("%s on the target:\n%.3000s\non the source:\n%.3000s", topic, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// place stores records at chosen offsets in partition 0 of a topic, through the import route.
// A record is KEY=VALUE, a KEY alone for a tombstone, or - for a gap.
func (s cliSession) place(topic string, from int64, epoch int32, records string) {
	s.Helper()
	state, err := s.api().MirrorTopic(s.Context(), topic)
	s.must(err)
	item := api.MirrorImport{Topic: topic, Source: state.Source, From: from, End: from, SourceEpoch: epoch}
	for _, text := range strings.Fields(records) {
		item.End++
		if text == "-" {
			continue
		}
		key, value, hasValue := strings.Cut(text, "=")
		r := kmsg.Record{Key: []byte(key)}
		if hasValue {
			r.Value = []byte(value)
		}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		b := kmsg.RecordBatch{
			FirstOffset: item.End - 1, Magic: 2, FirstTimestamp: 1e12, MaxTimestamp: 1e12,
			ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1, Records: r.AppendTo(nil),
		}
		raw := b.AppendTo(nil)
		binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
		binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
		item.Batches = append(item.Batches, raw...)
	}
	results, err := s.api().MirrorImport(s.Context(), []api.MirrorImport{item})
	s.must(err)
	if results[0].Status != "stored" {
		s.Fatalf("import into %s: %+v", topic, results[0])
	}
}

// placeable creates a topic for place. Its own compaction never runs.
func (s cliSession) placeable(topic string, configs ...string) {
	s.Helper()
	spec := api.MirrorSpec{Source: api.MirrorSource{ClusterID: "elsewhere"}, Partitions: 1}
	for _, config := range append(configs, "min.compaction.lag.ms=9000000000000") {
		name, value, _ := strings.Cut(config, "=")
		spec.Configs = append(spec.Configs, api.MirrorConfig{Name: name, Value: value, Explicit: true})
	}
	_, err := s.api().SyncMirrorTopic(s.Context(), topic, spec)
	s.must(err)
}

// copyGroup gives a group offset 0 in partition 0, as a mirror does.
func (s cliSession) copyGroup(group, topic string, share bool) {
	s.Helper()
	_, err := s.api().CopyMirrorGroup(s.Context(), api.MirrorOffsets{Group: group, Share: share, Offsets: []api.MirrorOffset{{Topic: topic}}})
	s.must(err)
}
