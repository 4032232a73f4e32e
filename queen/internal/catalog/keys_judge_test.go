package catalog

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

type partitioner = func(key []byte, n int) int

var (
	byCRC, byFNV, byLegacy = partitioners[1].partition, partitioners[2].partition, partitioners[4].partition
	start                  = time.Unix(1_800_000_000, 0)
)

func byCustom(key []byte, n int) int { return int(sha256.Sum256(key)[0]) % n }

func toFirst([]byte, int) int { return 0 }

// wrote returns the notes of a client that has written the keys in [from, to).
func wrote(client string, by partitioner, count, from, to int) writerSample {
	w := writerSample{KeyWriter: KeyWriter{ClientID: client}}
	for i := from; i < to; i++ {
		key := fmt.Appendf(nil, "order-%d", i)
		w.Keys = append(w.Keys, placementOf(key, int32(by(key, count)), count))
	}
	return w
}

func TestOnlyWritersThatDisagreeAreBlamed(t *testing.T) {
	t.Parallel()
	type writes = []writerSample
	w := func(client string, by partitioner, from, to int) writerSample { return wrote(client, by, 6, from, to) }
	both := func(a, b writerSample) writerSample { return writerSample{a.KeyWriter, slices.Concat(a.Keys, b.Keys)} }
	stale := func(by partitioner) partitioner { return func(key []byte, _ int) int { return by(key, 3) } }
	for name, c := range map[string]struct {
		writes             writes // one for each exchange
		blamed             string
		growing, compacted bool
	}{
		"no common key":           {writes: writes{w("a", byCRC, 0, 20), w("b", PartitionOfKey, 20, 40)}, blamed: "a"},
		"neither is murmur2":      {writes: writes{w("a", byLegacy, 0, 20), w("b", byFNV, 20, 40)}, blamed: "b a"},
		"few keys":                {writes: writes{w("a", byCRC, 0, 3), w("b", PartitionOfKey, 0, 3)}, blamed: "a"},
		"explicit partition":      {writes: writes{w("a", toFirst, 0, 40), w("b", PartitionOfKey, 40, 80)}, blamed: "a"},
		"two custom":              {writes: writes{w("a", toFirst, 0, 9), w("b", byCustom, 0, 9)}, blamed: "b a"},
		"ignores keys":            {writes: writes{both(w("a", toFirst, 0, 9), w("a", byCustom, 0, 9))}, blamed: "a"},
		"one id, two settings":    {writes: writes{both(w("a", byCRC, 0, 30), w("a", PartitionOfKey, 30, 60))}, blamed: "a"},
		"fixed":                   {writes: writes{w("a", byCRC, 0, 60), w("b", PartitionOfKey, 0, 60), w("a", PartitionOfKey, 60, 70)}},
		"fixed with few keys":     {writes: writes{w("a", byCRC, 0, 5), w("b", PartitionOfKey, 0, 5), w("a", PartitionOfKey, 0, 5)}},
		"special keys":            {writes: writes{w("a", toFirst, 0, 9), w("b", PartitionOfKey, 9, 60)}},
		"stale count":             {writes: writes{w("a", stale(PartitionOfKey), 0, 60), w("b", PartitionOfKey, 0, 60)}, growing: true},
		"stale custom":            {writes: writes{w("a", stale(byCustom), 0, 60), w("a", byCustom, 0, 60)}, growing: true},
		"two hashes after growth": {writes: writes{w("a", byCRC, 0, 20), w("b", PartitionOfKey, 0, 20)}, growing: true, blamed: "a"},
		"changelog":               {writes: writes{w("a", toFirst, 0, 60), w("b", PartitionOfKey, 0, 60)}, compacted: true},
		"two hashes, compacted":   {writes: writes{w("a", byCRC, 0, 20), w("b", PartitionOfKey, 0, 20)}, compacted: true, blamed: "a"},
	} {
		s := sample{basis: basis{Count: 6, Growing: c.growing}}
		for _, fresh := range c.writes {
			s.merge(writes{fresh}, start)
		}
		var blamed []string
		for _, warning := range s.warnings("t", KeyDependents{Order: !c.compacted, Compaction: c.compacted}) {
			blamed = append(blamed, warning.Writer.ClientID)
		}
		if got := strings.Join(blamed, " "); got != c.blamed {
			t.Errorf("%s: blamed %q, want %q", name, got, c.blamed)
		}
	}
}

func TestWritersWithOnePartitionerAreNeverBlamed(t *testing.T) {
	t.Parallel()
	for i, by := range []partitioner{PartitionOfKey, byCRC, byFNV, byLegacy, byCustom, toFirst} {
		for _, count := range []int{2, 3, 6, 64} {
			s := sample{basis: basis{Count: count}}
			for round := range 100 {
				s.merge([]writerSample{wrote(fmt.Sprint(round%3), by, count, 9*round, 9*round+1+round%30)}, start)
				if got := s.warnings("t", KeyDependents{Order: true}); len(got) > 0 {
					t.Fatalf("partitioner %d with %d partitions: %+v", i, count, got)
				}
			}
		}
	}
}

func TestSampleIsBoundedAndExpires(t *testing.T) {
	t.Parallel()
	s, rare := sample{basis: basis{Count: 6}}, wrote("rare", byCRC, 6, 0, 200)
	rare.Software = "librdkafka"
	s.merge([]writerSample{rare}, start)
	for i := range 50 {
		s.merge([]writerSample{wrote(fmt.Sprint(i), PartitionOfKey, 6, 0, 200)}, start.Add(time.Minute))
	}
	got := s.warnings("t", KeyDependents{Order: true})
	if len(s.Writers) != writersPerSoftware+1 || len(s.Writers[0].Keys) != keysPerWriter || len(got) != 1 || !got[0].Until.Equal(start.Add(sampleLifetime)) {
		t.Errorf("%d writers, %d keys, warnings %+v", len(s.Writers), len(s.Writers[0].Keys), got)
	}
	s.merge(nil, start.Add(sampleLifetime))
	if got := s.warnings("t", KeyDependents{Order: true}); len(got) > 0 {
		t.Errorf("after the writer has left: %+v", got)
	}
}

func TestStoredSampleIsReadOnlyOnItsBasis(t *testing.T) {
	t.Parallel()
	const stored = `{"version":1,"count":6,"growing":false,"writers":[{"client":"a","software":"b","keys":[{"k":18446744073709551615,"p":2,"m":3,"t":4,"v":5}]}]}`
	if again, err := json.Marshal(decodeSample([]byte(stored), basis{sampleVersion, 6, false})); err != nil || string(again) != stored {
		t.Errorf("%s, %v", again, err)
	}
	for _, b := range []basis{{2, 6, false}, {1, 7, false}, {1, 6, true}} {
		if s := decodeSample([]byte(stored), b); s.basis != b || s.Writers != nil {
			t.Errorf("on %+v: %+v", b, s)
		}
	}
}
