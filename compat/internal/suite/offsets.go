package suite

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var offsetCases = []Case{
	{"offsets/time-lookup-is-first-at-or-after", timeLookup},
	{"offsets/time-lookup-inside-a-batch", timeLookupInside},
	{"offsets/time-lookup-begins-at-the-log-start", timeLookupAboveStart},
	{"offsets/earliest-latest-max-timestamp", specialOffsets},
	{"offsets/unknown-partitions", offsetsUnknown},
	{"offsets/leader-epoch-end", leaderEpochEnd},
	{"offsets/commit-and-fetch-at-every-version", commitEveryVersion},
	{"offsets/unknown-group-is-minus-1", unknownGroup},
	{"offsets/commit-refusals", commitRefusals},
	{"offsets/negative-position-is-stored-as-sent", negativePosition},
	{"offsets/offsets-topic-shows-commits-members-and-deletions", offsetsTopicRecords},
	{"offsets/offsets-topic-grows-without-a-reader", offsetsTopicGrows},
}

func timeLookup(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	for _, ts := range []int64{2, 4, 6, 8} {
		got := w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Values("x").At(ts).Encode()})
		t.WantCode("produce", got[0].ErrorCode, 0)
	}
	for _, limit := range []int16{1, 4, Newest} {
		v := t.Max(kmsg.ListOffsets, limit)
		for ts, want := range map[int64][2]int64{
			0: {0, 2}, 1: {0, 2}, 2: {0, 2}, 3: {1, 4}, 4: {1, 4}, 5: {2, 6}, 7: {3, 8}, 8: {3, 8}, 9: {-1, -1},
		} {
			p := w.OffsetAt(tp.Name, v, 0, ts)
			t.WantCode("lookup", p.ErrorCode, 0)
			if p.Offset != want[0] || p.Timestamp != want[1] {
				t.Errorf("v%d, at %d: offset %d of time %d, want %d of %d", v, ts, p.Offset, p.Timestamp, want[0], want[1])
			}
		}
	}
}

// timeLookupInside checks that a lookup by timestamp finds a record inside a batch, in every codec,
// when the timestamps are out of order.
func timeLookupInside(_ context.Context, t *T) {
	for _, c := range Codecs {
		tp := t.Topic(1)
		w := t.DialTo(t.leader(tp.Name, 0))
		b := Values("a", "b", "c", "d").At(1000)
		b.Codec = Codec(c.Codec)
		for i, delta := range []int64{0, 30, 10, 50} {
			b.Records[i].TimestampDelta64 = delta
		}
		got := w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, b.Encode()})
		t.WantCode("produce", got[0].ErrorCode, 0)
		for ts, want := range map[int64]int64{1: 0, 1000: 0, 1001: 1, 1030: 1, 1031: 3, 1050: 3, 1051: -1} {
			p := w.OffsetAt(tp.Name, t.Max(kmsg.ListOffsets, Newest), 0, ts)
			if p.Offset != want {
				t.Errorf("%s, at %d: offset %d, want %d", c.Name, ts, p.Offset, want)
			}
		}
	}
}

// timeLookupAboveStart checks that a lookup by timestamp ignores records below the log start
// offset. If the log starts inside a batch, the rest of that batch is still searched.
func timeLookupAboveStart(_ context.Context, t *T) {
	v := t.Max(kmsg.ListOffsets, Newest)
	for _, c := range Codecs {
		tp := t.Topic(1)
		w := t.DialTo(t.leader(tp.Name, 0))
		for _, first := range []int64{1000, 2000} {
			b := Values("a", "b", "c", "d", "e").At(first)
			b.Codec = Codec(c.Codec)
			for i, delta := range []int64{0, 90, 10, 20, 50} {
				b.Records[i].TimestampDelta64 = delta
			}
			t.WantCode("produce", w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, b.Encode()})[0].ErrorCode, 0)
		}
		t.WantCode("delete", w.DeleteRecords(tp.Name, t.Max(kmsg.DeleteRecords, Newest), 0, 3).ErrorCode, 0)
		for ts, want := range map[int64]int64{0: 3, 1000: 3, 1020: 3, 1021: 4, 1050: 4, 1051: 5, 1090: 5, 2000: 5, 2001: 6, 2091: -1} {
			p := w.OffsetAt(tp.Name, v, 0, ts)
			t.WantCode("lookup", p.ErrorCode, 0)
			if p.Offset != want {
				t.Errorf("%s, at %d: offset %d, want %d", c.Name, ts, p.Offset, want)
			}
		}
	}
}

func specialOffsets(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	v := t.Max(kmsg.ListOffsets, Newest)
	expect := func(when string, ts, offset, timestamp int64) {
		p := w.OffsetAt(tp.Name, v, 0, ts)
		t.WantCode("lookup", p.ErrorCode, 0)
		if p.Offset != offset || p.Timestamp != timestamp {
			t.Errorf("%s, %d: offset %d of time %d, want %d of %d", when, ts, p.Offset, p.Timestamp, offset, timestamp)
		}
	}
	expect("empty", -1, 0, -1)
	expect("empty", -2, 0, -1)
	expect("empty", 5, -1, -1)
	if v >= 7 {
		expect("empty", -3, -1, -1)
	}
	for _, ts := range []int64{20, 70, 30} {
		got := w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Values("x").At(ts).Encode()})
		t.WantCode("produce", got[0].ErrorCode, 0)
	}
	expect("three records", -1, 3, -1)
	expect("three records", -2, 0, -1)
	if v >= 7 {
		expect("three records", -3, 1, 70)
	}
	if v >= 8 {
		expect("three records", -4, 0, -1)
	}
	if r, _ := t.offers(kmsg.ListOffsets); r.Min <= 6 && r.Max >= 7 {
		p := w.OffsetAt(tp.Name, 6, 0, -3)
		t.WantCode("max timestamp in v6", p.ErrorCode, kerr.UnsupportedVersion.Code)
	}
}

func offsetsUnknown(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	for _, limit := range []int16{1, Newest} {
		v := t.Max(kmsg.ListOffsets, limit)
		for _, ts := range []int64{-1, -2, 0} {
			p := w.OffsetAt(tp.Name, v, 4, ts)
			t.WantCode("partition 4 of 1", p.ErrorCode, kerr.UnknownTopicOrPartition.Code)
			p = w.OffsetAt(t.name("compat-missing"), v, 0, ts)
			t.WantCode("an unknown topic", p.ErrorCode, kerr.UnknownTopicOrPartition.Code)
		}
	}
}

// leaderEpochEnd checks that OffsetForLeaderEpoch returns the log end offset for the current epoch,
// in every version from 2.
func leaderEpochEnd(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	for range 10 {
		got := w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Values("x").Encode()})
		t.WantCode("produce", got[0].ErrorCode, 0)
	}
	epoch := MetadataOf(w, t.Max(kmsg.Metadata, Newest), tp.Name, false).Partitions[0].LeaderEpoch
	top := t.Max(kmsg.OffsetForLeaderEpoch, Newest)
	offered, _ := t.offers(kmsg.OffsetForLeaderEpoch)
	for v := max(offered.Min, 2); v <= top; v++ {
		end := func(asked int32, partition int32) kmsg.OffsetForLeaderEpochResponseTopicPartition {
			r := Ask[*kmsg.OffsetForLeaderEpochResponse](w, LeaderEpochRequest(tp.Name, asked, partition), v)
			return r.Topics[0].Partitions[0]
		}
		p := end(epoch, 0)
		if p.ErrorCode != 0 || p.LeaderEpoch != epoch || p.EndOffset != 10 {
			t.Errorf("v%d, epoch %d: code %d, epoch %d, end %d; want 0, %d, 10", v, epoch, p.ErrorCode, p.LeaderEpoch, p.EndOffset, epoch)
		}
		for _, asked := range []int32{epoch + 1, -1} {
			p = end(asked, 0)
			if p.ErrorCode != 0 || p.LeaderEpoch != -1 || p.EndOffset != -1 {
				t.Errorf("v%d, epoch %d: code %d, epoch %d, end %d; want 0, -1, -1", v, asked, p.ErrorCode, p.LeaderEpoch, p.EndOffset)
			}
		}
		t.WantCode(fmt.Sprintf("v%d, partition 9 of 1", v), end(epoch, 9).ErrorCode, kerr.UnknownTopicOrPartition.Code)
		req := LeaderEpochRequest(tp.Name, epoch, 0)
		req.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch + 1
		r := Ask[*kmsg.OffsetForLeaderEpochResponse](w, req, v)
		t.WantCode(fmt.Sprintf("v%d, current epoch ahead", v), r.Topics[0].Partitions[0].ErrorCode, kerr.UnknownLeaderEpoch.Code)
	}
}

// commitEveryVersion commits an offset with metadata and a leader epoch from outside the group, in
// each OffsetCommit version. It reads each commit back in each OffsetFetch version.
func commitEveryVersion(_ context.Context, t *T) {
	tp := t.Topic(1)
	group := t.Group()
	w := t.DialTo(t.Coordinator(group))
	commits, _ := t.offers(kmsg.OffsetCommit)
	fetches, _ := t.offers(kmsg.OffsetFetch)
	topCommit, topFetch := t.Max(kmsg.OffsetCommit, Newest), t.Max(kmsg.OffsetFetch, Newest)
	offset := int64(0)
	for v := max(commits.Min, 2); v <= topCommit; v++ {
		offset++
		note := fmt.Sprintf("note of v%d", v)
		c := Commit{Offset: offset, LeaderEpoch: -1, Metadata: &note}
		if v >= 6 {
			c.LeaderEpoch = 0
		}
		t.WantCode(fmt.Sprintf("OffsetCommit v%d", v), w.Commit(group, tp, v, c), 0)
		for fv := max(fetches.Min, 1); fv <= topFetch; fv++ {
			got := w.committed(group, tp, fv)
			if got.groupCode != 0 || got.code != 0 || got.offset != offset || got.metadata == nil || *got.metadata != note {
				t.Errorf("OffsetFetch v%d after OffsetCommit v%d: %+v, want offset %d, %q", fv, v, got, offset, note)
			}
			if fv >= 5 && got.leaderEpoch != c.LeaderEpoch {
				t.Errorf("OffsetFetch v%d after OffsetCommit v%d: leader epoch %d, want %d", fv, v, got.leaderEpoch, c.LeaderEpoch)
			}
		}
	}
}

// unknownGroup checks that OffsetFetch returns -1 and no error for a group without commits.
func unknownGroup(_ context.Context, t *T) {
	tp := t.Topic(1)
	group := t.Group()
	w := t.DialTo(t.Coordinator(group))
	fetches, _ := t.offers(kmsg.OffsetFetch)
	for v := max(fetches.Min, 1); v <= t.Max(kmsg.OffsetFetch, Newest); v++ {
		got := w.committed(group, tp, v)
		if got.groupCode != 0 || got.code != 0 || got.offset != -1 {
			t.Errorf("v%d: %+v, want offset -1 without an error", v, got)
		}
	}
}

func commitRefusals(_ context.Context, t *T) {
	tp := t.Topic(1)
	group := t.Group()
	w := t.DialTo(t.Coordinator(group))
	v := t.Max(kmsg.OffsetCommit, 9) // the last version with topic names
	long := strings.Repeat("x", 4097)
	fits := long[:4096]
	t.WantCode("metadata of 4097 bytes", w.Commit(group, tp, v, Commit{Metadata: &long}), kerr.OffsetMetadataTooLarge.Code)
	t.WantCode("metadata of 4096 bytes", w.Commit(group, tp, v, Commit{Metadata: &fits}), 0)
	t.WantCode("partition 8 of 1", w.Commit(group, tp, v, Commit{Partition: 8}), kerr.UnknownTopicOrPartition.Code)
	missing := Topic{Name: t.name("compat-missing")}
	t.WantCode("an unknown topic", w.Commit(group, missing, v, Commit{}), kerr.UnknownTopicOrPartition.Code)
	stranger := Commit{Member: "stranger", Generation: 3}
	t.WantCode("an unknown member", w.Commit(group, tp, v, stranger),
		kerr.UnknownMemberID.Code, kerr.IllegalGeneration.Code, kerr.GroupIDNotFound.Code)
}

// negativePosition checks that a negative offset can be committed. After OFFSET_OUT_OF_RANGE,
// kafkajs commits -2 to reset its position, and hangs if that commit fails.
func negativePosition(_ context.Context, t *T) {
	tp := t.Topic(1)
	group := t.name("compat-group")
	w := t.DialTo(t.Coordinator(group))
	for _, limit := range []int16{2, 5, Newest} {
		cv, fv := t.Max(kmsg.OffsetCommit, limit), t.Max(kmsg.OffsetFetch, limit)
		for _, at := range []int64{7, -2, -1} {
			t.WantCode("commit", w.Commit(group, tp, cv, Commit{Offset: at, LeaderEpoch: -1, Metadata: kmsg.StringPtr("m")}), 0)
			if got := w.committed(group, tp, fv); got.code != 0 || got.offset != at {
				t.Errorf("v%d: committed %d, fetched %+v", cv, at, got)
			}
		}
	}
	req := kmsg.NewPtrOffsetFetchRequest()
	rg := kmsg.NewOffsetFetchRequestGroup()
	rg.Group, rg.Topics = group, nil
	req.Groups = append(req.Groups, rg)
	all := Ask[*kmsg.OffsetFetchResponse](w, req, t.Max(kmsg.OffsetFetch, Newest)).Groups
	if len(all) != 1 || len(all[0].Topics) != 1 || all[0].Topics[0].Partitions[0].Offset != -1 {
		t.Errorf("all committed offsets of the group: %+v", all)
	}
}
