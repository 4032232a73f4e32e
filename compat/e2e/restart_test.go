//go:build release

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

// An idempotent producer's sequences are stored in the database, so every broker responds to a
// resent batch with its original offset.
func TestProducerSequencesSurvive(t *testing.T) {
	t.Parallel()
	dir := harness.Server(t)
	a, b := harness.Second(t, dir), harness.Second(t, dir)
	var tp suite.Topic
	var id int64
	var epoch int16
	var early, late []byte
	harness.On(t, a, func(ctx context.Context, k *suite.T) {
		k.Admin() // the topic must outlive this case
		if _, err := k.Admin().CreateTopic(ctx, 1, 1, nil, "sequences"); err != nil {
			k.Fatalf("create: %v", err)
		}
		tp = k.Await("sequences", 1)
		w := k.Dial()
		id, epoch = k.NewProducer(w)
		early = suite.Values("0", "1", "2", "3", "4").From(id, epoch, 0).Encode()
		late = suite.Values("5", "6", "7", "8", "9").From(id, epoch, 5).Encode()
		for i, records := range [][]byte{early, late} {
			got := w.Produce(tp, k.Max(kmsg.Produce, suite.Newest), -1, suite.Part{Partition: 0, Records: records})
			if got[0].ErrorCode != 0 || got[0].BaseOffset != int64(i*5) {
				k.Fatalf("batch %d: %+v", i, got[0])
			}
		}
	})
	resent := func(when string, p *broker.Process) {
		t.Helper()
		harness.On(t, p, func(_ context.Context, k *suite.T) {
			for i, records := range [][]byte{late, early, late} {
				got := k.Dial().Produce(tp, k.Max(kmsg.Produce, suite.Newest), -1, suite.Part{Partition: 0, Records: records})
				if want := []int64{5, 0, 5}[i]; got[0].ErrorCode != 0 || got[0].BaseOffset != want {
					k.Errorf("%s, resend %d: code %d, offset %d, want %d", when, i, got[0].ErrorCode, got[0].BaseOffset, want)
				}
			}
			ends(k, tp, 10)
		})
	}
	resent("at once", a)
	resent("through a second broker", b)
	if err := a.Kill(); err != nil {
		t.Fatal(err)
	}
	resent("through the second broker, the first killed", b)
	a = harness.Second(t, dir)
	resent("after the restart", a)
	harness.On(t, a, func(_ context.Context, k *suite.T) {
		next := suite.Values("10", "11", "12", "13", "14").From(id, epoch, 10).Encode()
		got := k.Dial().Produce(tp, k.Max(kmsg.Produce, suite.Newest), -1, suite.Part{Partition: 0, Records: next})
		if got[0].ErrorCode != 0 || got[0].BaseOffset != 10 {
			k.Errorf("the next sequence: %+v", got[0])
		}
		ends(k, tp, 15)
	})
	stored := harness.ReadAll(harness.Within(t, time.Minute), t, a, tp.Name, 15)
	for i, r := range stored {
		if string(r.Value) != fmt.Sprint(i) {
			t.Errorf("offset %d holds %s", i, r.Value)
		}
	}
}

// ends checks the log end offset at the case's broker. A client library would ask the leader, which
// may have just been killed.
func ends(k *suite.T, tp suite.Topic, want int64) {
	if got := k.Dial().OffsetAt(tp.Name, k.Max(kmsg.ListOffsets, suite.Newest), 0, -1); got.ErrorCode != 0 || got.Offset != want {
		k.Errorf("the log ends at %d, code %d, want %d", got.Offset, got.ErrorCode, want)
	}
}

// A group resumes at its committed offsets after its broker is killed.
func TestGroupResumesAfterKill(t *testing.T) {
	t.Parallel()
	ctx, dir := harness.Within(t, 2*time.Minute), broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir})
	const topic, group, n = "resume", "resumers", 500
	produce := func(from int) {
		t.Helper()
		cl := harness.Kafka(t, p, kgo.DefaultProduceTopic(topic), kgo.AllowAutoTopicCreation())
		var rs []*kgo.Record
		for i := range n {
			rs = append(rs, &kgo.Record{Value: fmt.Append(nil, from+i)})
		}
		if err := cl.ProduceSync(ctx, rs...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	seen := make(map[string]int)
	// consume reads n records as a member of the group and commits them; the
	// member does not leave.
	consume := func() {
		t.Helper()
		cl := harness.Kafka(t, p, kgo.ConsumeTopics(topic), kgo.ConsumerGroup(group), kgo.DisableAutoCommit(),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.SessionTimeout(6*time.Second), kgo.InstanceID("one"))
		for got := 0; got < n; {
			fs := cl.PollRecords(ctx, n-got)
			if ctx.Err() != nil {
				t.Fatalf("%d of %d records came", got, n)
			}
			for _, r := range fs.Records() {
				seen[string(r.Value)]++
				got++
			}
		}
		if err := cl.CommitUncommittedOffsets(ctx); err != nil {
			t.Fatal(err)
		}
	}
	produce(0)
	consume()
	if err := p.Kill(); err != nil {
		t.Fatal(err)
	}
	p = harness.Start(t, broker.Config{DataDir: dir})
	produce(n)
	consume()
	for i := range 2 * n {
		if c := seen[fmt.Sprint(i)]; c != 1 {
			t.Errorf("record %d was seen %d times", i, c)
		}
	}
}

// Across a restart, the leader epoch does not decrease and its end offset is still known.
func TestLeaderEpochSurvives(t *testing.T) {
	t.Parallel()
	dir := broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir})
	last := int32(-1)
	look := func(p *broker.Process, created bool) {
		t.Helper()
		harness.On(t, p, func(ctx context.Context, k *suite.T) {
			if !created {
				_, err := k.Admin().CreateTopic(ctx, 1, 1, nil, "epochs")
				k.Must(err, "create")
			}
			tp := k.Await("epochs", 1)
			w := k.Dial()
			if !created {
				got := w.Produce(tp, k.Max(kmsg.Produce, suite.Newest), -1, suite.Part{Partition: 0, Records: suite.Values("a", "b", "c").Encode()})
				k.WantCode("produce", got[0].ErrorCode, 0)
			}
			epoch := suite.MetadataOf(w, k.Max(kmsg.Metadata, suite.Newest), tp.Name, false).Partitions[0].LeaderEpoch
			if epoch < last {
				k.Errorf("leader epoch %d, it was %d", epoch, last)
			}
			last = epoch
			r := suite.Ask[*kmsg.OffsetForLeaderEpochResponse](w, suite.LeaderEpochRequest(tp.Name, epoch, 0), k.Max(kmsg.OffsetForLeaderEpoch, suite.Newest))
			if end := r.Topics[0].Partitions[0].EndOffset; end != 3 {
				k.Errorf("epoch %d ends at %d, want 3", epoch, end)
			}
		})
	}
	look(p, false)
	look(harness.Restarted(t, p, dir), true)
}

// A broker prints exactly one line on stdout, exits on SIGTERM, and stops its embedded PostgreSQL.
func TestServeStopsCleanly(t *testing.T) {
	t.Parallel()
	ctx, dir := harness.Within(t, time.Minute), broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir})
	harness.Push(ctx, t, p, harness.Item{Queue: "q", Payload: 1})
	if err := p.Stop(30 * time.Second); err != nil {
		t.Fatal(err)
	}
	if out := p.Stdout(); strings.Count(out, "\n") != 1 || !strings.Contains(p.Ready, " database=managed version=") {
		t.Errorf("stdout: %q", out)
	}
	if pg, err := broker.Postgres(dir); err == nil {
		t.Errorf("a PostgreSQL is left, process %d", pg.PID)
	}
}
