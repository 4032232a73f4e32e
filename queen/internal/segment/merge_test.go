package segment

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/queentype"
	"queenmq/store"
)

func TestVersion3IsPinned(t *testing.T) {
	t.Parallel()
	const run, entry = "00000000 01980000abcd7123 8123456789abcdef", "00000049 00000000 00000001 00000001 01 01 0000 00000000000003e8 00000000"
	for vector, h := range map[string]Header{
		"03 01 0000 0001 00" + run:                      {InObject: true},
		"03 01 0001 0001 01 61" + run:                   {InObject: true, Transactional: true, IDHeader: "a"},
		"03 00 0000 0001 06" + run + "0000000000000102": {Times: []int64{258}, block: true},
		"03 01 0000 0001 02" + run + "0000000000000102": {Times: []int64{258}, InObject: true},
	} {
		h.Runs = []IDRun{{Base: goldenBase}}
		h.Entries = []BatchEntry{{Length: 73, Span: 1, Records: 1, Origin: originKafka, IDs: IDsGenerated, MaxTimestamp: 1000}}
		want := unhex(t, vector+entry)
		got, err := DecodeHeader(want)
		if err != nil || !reflect.DeepEqual(got, h) || !bytes.Equal(h.AppendTo(nil), want) || (&store.SegmentRow{Header: want}).InObject() != h.InObject {
			t.Errorf("%s: %s: %+v, %v", formatChanged, vector, got, err)
		}
		for n := range want {
			if _, err := DecodeHeader(want[:n]); err == nil {
				t.Errorf("%s was accepted with %d bytes", vector, n)
			}
		}
	}
	ref := store.Reference{Object: uuid.UUID{15: 7}, Position: 4096, Length: 9, Checksum: store.Checksum([]byte("123456789"))}
	want := unhex(t, "00000000000000000000000000000007 0000000000001000 00000009 e3069283")
	if got, err := store.DecodeReferences(want); err != nil || got[0] != ref || !bytes.Equal(ref.AppendTo(nil), want) {
		t.Errorf("%s: %v, %v", formatChanged, got, err)
	}
	for _, bad := range [][]byte{nil, want[1:], slices.Concat(want, want), bytes.Repeat([]byte{0x7f}, 32)} {
		if _, err := store.DecodeReferences(bad); !errors.Is(err, store.ErrObjectDamaged) {
			t.Errorf("references %x: %v", bad, err)
		}
	}
	if got, err := decodeBlock(unhex(t, "ad2a39ea 03 08 616263")); err != nil || string(got) != "abc" {
		t.Errorf("%s: %q, %v", formatChanged, got, err)
	}
}

func TestMergeKeepsEveryMessage(t *testing.T) {
	t.Parallel()
	var rows []store.SegmentRow
	var want []queentype.StoredMessage
	for i := range int64(301) {
		at := time.UnixMicro(1000 + i)
		data, entries := AppendNative(nil, []*queentype.Message{{Value: []byte("a")}, {ID: []byte("id"), Value: []byte("b")}}, at, 1<<20)
		h := Header{Runs: []IDRun{{Base: NewIDBase(at)}}, Entries: entries, IDHeader: map[int64]string{5: "one", 300: "other"}[i]}
		row := store.SegmentRow{Base: 10 + 3*i, End: 11 + 3*i, CreatedAt: at, Header: h.AppendTo(nil), Data: data}
		s, err := LoadRow(row)
		if err != nil {
			t.Fatal(err)
		}
		rows, want = append(rows, row), append(want, collect(t, s, 0, 2)...)
	}
	m, err := Merge(rows, false)
	if err != nil || len(m.Was) != 300 {
		t.Fatalf("the merge must stop at another id header: %v", err)
	}
	s := mustLoad(t, 10, m.LastEnd, m.Header, m.Data)
	cached := mustLoad(t, 10, m.LastEnd, s.Header().AppendTo(nil), s.Data)
	if !reflect.DeepEqual(collect(t, cached, 0, 1000), want[:600]) || len(m.Data) > len(s.Data)/2 {
		t.Errorf("the messages differ, or %d bytes take %d", len(s.Data), len(m.Data))
	}
	var extracted []queentype.StoredMessage
	err = s.Extract(want[3].Offset, want[500].Offset, func(int64, []byte) bool { return true }, func(single *Segment) bool {
		extracted = append(extracted, collect(t, single, 0, 9)...)
		return true
	})
	if err != nil || !reflect.DeepEqual(extracted, want[3:501]) {
		t.Errorf("the extracted messages differ: %v", err)
	}

	h := s.Header() // compaction leaves one batch
	h.Entries = h.Entries[7:8]
	h.Entries[0].Gap = 21
	header, data := Encode(h, s.Batches[7].Data)
	s = mustLoad(t, 10, 32, header, data)
	if !reflect.DeepEqual(collect(t, s, 0, 9), want[14:16]) || len(s.runs) != 2 {
		t.Errorf("after compaction: %+v", s)
	}
	m.Data[len(m.Data)-1]++
	if _, err := Load(10, m.LastEnd, 0, time.Time{}, m.Header, m.Data); !errors.Is(err, queentype.ErrCorruptBatch) {
		t.Errorf("damaged data: %v", err)
	}
}
