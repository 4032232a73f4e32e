package mirror

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/queen/api"
)

var t0 = time.Unix(1e9, 0)

// adopted returns the partition of a topic whose log on Queen ends at end, under epoch 3.
func adopted(r rules, end int64, state api.MirrorTopicState) *partition {
	state.Now.Time, state.Logs = t0, []api.MirrorPartition{{End: end, SourceEpoch: 3}}
	if state.StartedAt.IsZero() {
		state.StartedAt.Time = t0
	}
	t := &topic{rules: r}
	t.adopt(t0, kafkaread.Topic{Partitions: []kafkaread.Partition{{LeaderEpoch: 5}}}, state)
	return t.partitions[0]
}

func extent(start, end int64) kafkaread.Extent {
	return kafkaread.Extent{Start: start, Stable: end, End: end}
}

// fetched describes a fetch whose records end at kept, or that has none if kept is 0.
func fetched(p *partition, kept, read int64) kafkaread.Batches {
	b := kafkaread.Batches{First: p.read.Offset, Kept: kafkaread.Mark{Offset: kept, Epoch: 4}, Read: kafkaread.Mark{Offset: read, Epoch: 5, Timestamp: 77}, Missing: -1}
	if kept > 0 {
		b.Bytes = []byte("batches")
	}
	return b
}

func wantError(t *testing.T, name string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got %v, want %q", name, err, want)
	}
}

func TestGapsAreImportedOnlyAtTheEnd(t *testing.T) {
	t.Parallel()
	p := adopted(rules{}, 0, api.MirrorTopicState{})
	wantError(t, "survey", p.survey(t0, p.read, extent(10, 100), nil), "")
	for _, step := range []struct {
		kept, read int64
		want       string
	}{
		{20, 30, "0 to 20, start 10, epoch 4, time 0"},
		{0, 50, ""},
		{60, 60, "20 to 60, start 10, epoch 4, time 0"},
		{0, 100, "60 to 100, start 10, epoch 5, time 77"},
	} {
		b := fetched(p, step.kept, step.read)
		wantError(t, "accept", p.accept(t0, b), "")
		got := ""
		if i, needed := p.nextImport(b); needed {
			got = fmt.Sprintf("%d to %d, start %d, epoch %d, time %d", i.From, i.End, i.LogStart, i.SourceEpoch, i.EndTimestamp)
		}
		if got != step.want {
			t.Errorf("after a fetch up to %d: import %q, want %q", step.read, got, step.want)
		}
	}
	if p.hasWork(t0) {
		t.Error("it has work at the end")
	}
}

func TestSurveyFindsConflicts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		source   kafkaread.Extent
		epochEnd kafkaread.EpochOffset
		want     string
	}{
		"the epoch ends with the copy": {extent(0, 80), kafkaread.EpochOffset{Epoch: 3, Offset: 50}, ""},
		"the epoch is unknown":         {extent(0, 80), kafkaread.EpochOffset{Epoch: -1, Offset: -1}, ""},
		"all copied records expired":   {extent(50, 80), kafkaread.EpochOffset{Epoch: 2, Offset: 40}, ""},
		"shorter":                      {extent(0, 49), kafkaread.EpochOffset{Epoch: 3, Offset: 49}, "ends at offset 49 there"},
		"regrown":                      {extent(0, 80), kafkaread.EpochOffset{Epoch: 3, Offset: 45}, "offsets 45 to 49"},
		"an older leader's records":    {extent(0, 80), kafkaread.EpochOffset{Epoch: 2, Offset: 60}, "written again"},
		"overtaken":                    {extent(51, 80), kafkaread.EpochOffset{Epoch: 3, Offset: 60}, "deleted offsets 50 to 50"},
	} {
		p := adopted(rules{}, 50, api.MirrorTopicState{})
		if !p.needsEpoch() || p.hasWork(t0) {
			t.Fatal("it would fetch before it has checked the epoch")
		}
		wantError(t, name, p.survey(t0, p.read, c.source, &c.epochEnd), c.want)
	}
	empty := adopted(rules{}, 0, api.MirrorTopicState{MirrorTopic: api.MirrorTopic{CaughtUpAt: &api.Time{Time: t0}}})
	wantError(t, "overtaken while empty", empty.survey(t0, empty.read, extent(5, 5), nil), "deleted offsets 0 to 4")
	p := adopted(rules{}, 50, api.MirrorTopicState{})
	wantError(t, "a batch across the end", p.accept(t0, kafkaread.Batches{First: 48, Read: kafkaread.Mark{Offset: 60}}), "offsets 48 to 49")
}

func TestANewLeaderIsCheckedBeforeTheNextFetch(t *testing.T) {
	t.Parallel()
	p := adopted(rules{}, 50, api.MirrorTopicState{})
	wantError(t, "survey", p.survey(t0, p.read, extent(0, 80), nil), "")
	p.follow(p.at)
	if !p.hasWork(t0) {
		t.Error("it does not fetch from the same leader")
	}
	p.follow(kafkaread.Partition{LeaderEpoch: 6})
	if p.hasWork(t0) || !p.needsEpoch() {
		t.Error("it trusts the new leader's log")
	}
	// That log lacks only offsets that were not copied.
	wantError(t, "survey", p.survey(t0.Add(time.Second), p.read, extent(0, 50), &kafkaread.EpochOffset{Epoch: 3, Offset: 50}), "")
	if p.hasWork(t0) || p.lag() != 0 || p.caughtUpAt.IsZero() {
		t.Errorf("lag %d, caught up at %v; want it caught up", p.lag(), p.caughtUpAt)
	}
}

func TestTombstonesAreInDoubtOnlyAfterAPause(t *testing.T) {
	t.Parallel()
	ago := func(d time.Duration) *api.Time { return &api.Time{Time: t0.Add(-d)} }
	const missing = "tombstones may be missing"
	for name, c := range map[string]struct {
		life     time.Duration
		end      int64
		mirror   api.MirrorTopic
		interval time.Duration // between fetches
		want     string
	}{
		"a long first copy":             {time.Millisecond, 0, api.MirrorTopic{}, 50 * time.Second, ""},
		"an outage in it":               {time.Minute, 0, api.MirrorTopic{}, 2 * time.Minute, missing},
		"a short pause":                 {time.Hour, 50, api.MirrorTopic{CaughtUpAt: ago(time.Minute)}, time.Second, ""},
		"a long pause":                  {time.Hour, 50, api.MirrorTopic{CaughtUpAt: ago(2 * time.Hour)}, time.Second, missing},
		"a long pause while empty":      {time.Hour, 0, api.MirrorTopic{CaughtUpAt: ago(48 * time.Hour)}, time.Second, ""},
		"a pause in the first copy":     {time.Second, 50, api.MirrorTopic{StartedAt: *ago(time.Hour), ReportedAt: ago(time.Minute)}, time.Second, missing},
		"a second mirror in it":         {time.Second, 50, api.MirrorTopic{StartedAt: *ago(time.Hour), ReportedAt: ago(time.Second)}, time.Second, ""},
		"a first copy that takes a day": {24 * time.Hour, 50, api.MirrorTopic{StartedAt: *ago(25 * time.Hour), ReportedAt: ago(time.Second)}, time.Second, missing},
	} {
		p := adopted(rules{compacted: true, tombstoneRetention: c.life}, c.end, api.MirrorTopicState{MirrorTopic: c.mirror})
		err := p.survey(t0, p.read, extent(0, 1000), nil)
		for i := 0; i < 10 && err == nil; i++ {
			b := fetched(p, p.read.Offset+10, p.read.Offset+10)
			b.Missing = p.read.Offset
			err = p.accept(t0.Add(time.Duration(i)*c.interval), b)
			if err == nil {
				p.nextImport(b)
			}
		}
		wantError(t, name, err, c.want)
	}
}

func TestPartitionsTakeTurns(t *testing.T) {
	t.Parallel()
	m, all := &Mirror{}, &topic{}
	for n := range int32(12) {
		all.partitions = append(all.partitions, &partition{topic: all, at: kafkaread.Partition{Number: n, Leader: n % 2}, source: extent(0, 1e9), checked: true, compared: true, trusted: true})
	}
	m.ordered = []*topic{all}
	var got []string
	for range 4 {
		tasks, line := m.claim(t0), ""
		for _, task := range tasks {
			line += fmt.Sprint(" ", task.p.at.Number)
			task.batches = kafkaread.Batches{Bytes: make([]byte, 1000), Read: kafkaread.Mark{Offset: 1}, Kept: kafkaread.Mark{Offset: 1}}
		}
		m.enqueue(t0, tasks, make(chan struct{}))
		got = append(got, line)
	}
	if text, want := strings.Join(got, ";"), " 0 2 4 6; 1 3 5 7; 8 10; 9 11"; text != want {
		t.Errorf("fetched%s, want%s", text, want)
	}
}

func TestTimeLeftAllowsForProducers(t *testing.T) {
	t.Parallel()
	var s speed
	var got []string
	for i, lag := range []int64{0, 1000, 900, 800, 1200} {
		totals := Totals{Lag: lag}
		s.add(t0.Add(time.Duration(i)*time.Second), &totals)
		got = append(got, "?")
		if totals.SecondsLeft != nil {
			got[i] = fmt.Sprint(*totals.SecondsLeft)
		}
	}
	if text := strings.Join(got, " "); text != "0 ? 9 8 ?" {
		t.Errorf("got %s seconds left, want 0 ? 9 8 ?", text)
	}
}
