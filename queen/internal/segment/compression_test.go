package segment

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"

	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

// kafkaEntries returns the entries and the concatenated data of Kafka batches.
func kafkaEntries(tb testing.TB, batches ...[]byte) (entries []BatchEntry, data []byte) {
	tb.Helper()
	for _, b := range batches {
		info, err := record.ParseHeader(b)
		if err != nil {
			tb.Fatal(err)
		}
		entries, data = append(entries, KafkaEntry(info, len(b), IDsGenerated)), append(data, b...)
	}
	return entries, data
}

// A golden compressed batch, built from Snappy literals and copies. S2 extends Snappy.
func TestCompressedBatchIsPinned(t *testing.T) {
	t.Parallel()
	b := logtest.ValuesBatch(t, logtest.CodecNone, nil, bytes.Repeat([]byte("queen"), 100))
	const run = 200 // bytes of the value encoded as copies
	at := bytes.Index(b, []byte("queenqueen")) + 5
	block := binary.AppendUvarint(nil, uint64(len(b)))
	literal := func(p []byte) {
		for len(p) > 0 {
			n := min(len(p), 60)
			block = append(append(block, byte(n-1)<<2), p[:n]...)
			p = p[n:]
		}
	}
	literal(b[:at])
	for range run / 50 {
		block = append(block, (50-1)<<2|2, 5, 0) // copy 50 bytes from 5 before
	}
	literal(b[at+run:])
	row := append(binary.BigEndian.AppendUint32(nil, uint32(len(block))), block...)
	entries, _ := kafkaEntries(t, b)
	entries[0].Flags = flagCompressed
	header := appendSegmentHeader(nil, goldenBase, entries)
	if header[len(header)-13] != 4 {
		t.Errorf("flags % x, want 00 04\n%s", header[len(header)-14:len(header)-12], formatChanged)
	}
	s := mustLoad(t, 0, 0, header, row)
	record.PatchBatch(b, 0, 7)
	if !bytes.Equal(s.Batches[0].Data, b) || s.Batches[0].Entry.Flags != 0 {
		t.Errorf("got  % x\nwant % x\n%s", s.Batches[0].Data, b, formatChanged)
	}
	if n := binary.BigEndian.Uint32(row); int(n) != len(row)-4 || n > 400 {
		t.Errorf("the block declares %d bytes of %d", n, len(row)-4)
	}
}

func TestOnlyCompressibleBatchesAreCompressed(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	f := func(name string, compressed bool, batch []byte) {
		t.Run(name, func(t *testing.T) {
			entries, data := kafkaEntries(t, batch)
			sent := bytes.Clone(data)
			h := Header{Runs: []IDRun{{Base: goldenBase}}, Entries: entries}
			header, stored := Encode(h, data)
			if !bytes.Equal(data, sent) {
				t.Error("Encode modified its input")
			}
			if got := len(stored) < len(data); got != compressed {
				t.Errorf("%d of %d bytes are stored", len(stored), len(data))
			}
			if !compressed && (&stored[0] != &data[0] || !bytes.Equal(header, h.AppendTo(nil))) {
				t.Error("an uncompressed segment was copied or changed")
			}
			if compressed && 4*len(stored) > 3*len(data) {
				t.Errorf("compressed to %d of %d bytes, which saves less than a quarter", len(stored), len(data))
			}
		})
	}
	f("json", true, logtest.ValuesBatch(t, logtest.CodecNone, nil, logtest.OrderJSON(r, 1000), logtest.OrderJSON(r, 1000), logtest.OrderJSON(r, 1000)))
	f("large json", true, logtest.ValuesBatch(t, logtest.CodecNone, nil, logtest.OrderJSON(r, 300_000)))
	f("little json", false, logtest.ValuesBatch(t, logtest.CodecNone, nil, logtest.OrderJSON(r, 1000)))
	f("random", false, logtest.ValuesBatch(t, logtest.CodecNone, nil, logtest.RandomBytes(r, 100_000)))
	f("a quarter json", false, logtest.ValuesBatch(t, logtest.CodecNone, nil, append(logtest.RandomBytes(r, 75_000), logtest.OrderJSON(r, 25_000)...)))
	if looksCompressible(logtest.ValuesBatch(t, logtest.CodecNone, nil, logtest.RandomBytes(r, 100_000))) || looksCompressible(logtest.ValuesBatch(t, logtest.CodecNone, nil, logtest.RandomBytes(r, CompressBytesMin))) {
		t.Error("sampling judged random data compressible")
	}
	for _, codec := range logtest.AllCodecs[1:] {
		// Zeroes would shrink a second time, but compressed batches are never sampled.
		f(fmt.Sprintf("codec %d", codec), false, logtest.ValuesBatch(t, codec, nil, make([]byte, 4<<20)))
	}
}

func TestLoadRejectsCorruptCompressedBatches(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(3, 4))
	plain := logtest.ValuesBatch(t, logtest.CodecNone, nil, logtest.RandomBytes(r, 3000))
	entries, data := kafkaEntries(t, logtest.ValuesBatch(t, logtest.CodecNone, nil, logtest.OrderJSON(r, 5000)), plain, logtest.ValuesBatch(t, logtest.CodecNone, nil, logtest.OrderJSON(r, 9000)))
	header, row := Encode(Header{Runs: []IDRun{{Base: goldenBase}}, Entries: entries}, data)
	mustLoad(t, 0, 2, header, bytes.Clone(row))
	first := blockPrefixLen + int(binary.BigEndian.Uint32(row))
	entriesAt := len(header) - 3*BatchEntryLen
	f := func(name string, change func(h, d []byte) ([]byte, []byte)) {
		t.Helper()
		h, d := change(bytes.Clone(header), bytes.Clone(row))
		if s, err := Load(0, 2, 1, time.Time{}, h, d); !errors.Is(err, queentype.ErrCorruptBatch) || !strings.Contains(err.Error(), "segment 0–2") {
			t.Errorf("%s: %v, %v", name, s, err)
		}
	}
	put := func(b []byte, at int, v uint32) []byte { binary.BigEndian.PutUint32(b[at:], v); return b }
	f("no prefix", func(h, d []byte) ([]byte, []byte) { return h, d[:3] })
	f("nothing", func(h, d []byte) ([]byte, []byte) { return h, nil })
	f("block longer than the row", func(h, d []byte) ([]byte, []byte) { return h, put(d, 0, 1<<31) })
	f("empty block", func(h, d []byte) ([]byte, []byte) { return h, append(put(d, 0, 0)[:4], d[first:]...) })
	f("block cut", func(h, d []byte) ([]byte, []byte) { return h, put(d, 0, uint32(first-blockPrefixLen-1)) })
	f("row cut", func(h, d []byte) ([]byte, []byte) { return h, d[:len(d)-1] })
	f("row grown", func(h, d []byte) ([]byte, []byte) { return h, append(d, 0) })
	f("length in the entry", func(h, d []byte) ([]byte, []byte) { return put(h, entriesAt, entries[0].Length+1), d })
	f("compression flag cleared", func(h, d []byte) ([]byte, []byte) { h[entriesAt+entryAtFlags+1] = 0; return h, d })
	f("compression flag set", func(h, d []byte) ([]byte, []byte) {
		h[entriesAt+BatchEntryLen+entryAtFlags+1] = byte(flagCompressed)
		return h, d
	})
	f("a batch shorter than a header", func(h, d []byte) ([]byte, []byte) {
		block := s2.Encode(nil, []byte("short"))
		d = append(append(binary.BigEndian.AppendUint32(nil, uint32(len(block))), block...), d[first:]...)
		return put(h, entriesAt, 5), d
	})
	// A ten-byte block that declares 4 GiB must not allocate them, whatever the entry says.
	block := append(binary.AppendUvarint(nil, 1<<32-1), 0, 0, 0, 0, 0)
	promise := append(append(binary.BigEndian.AppendUint32(nil, uint32(len(block))), block...), row[first:]...)
	for length, why := range map[uint32]string{1<<32 - 1: "the limit is", entries[0].Length: "declares 4294967295 bytes"} {
		h := put(bytes.Clone(header), entriesAt, length)
		if s, err := Load(0, 2, 1, time.Time{}, h, bytes.Clone(promise)); !errors.Is(err, queentype.ErrCorruptBatch) || !strings.Contains(err.Error(), why) {
			t.Errorf("%v, %v; want an error with %q", s, err, why)
		}
	}
	damaged := 0
	for range 500 {
		h, d := bytes.Clone(header), bytes.Clone(row)
		d[blockPrefixLen+r.IntN(first-blockPrefixLen)] ^= 1 << r.IntN(8)
		s, err := Load(0, 2, 7, time.Time{}, h, d)
		switch {
		case err == nil && !bytes.Equal(s.Batches[0].Data[record.BatchAtMagic:], data[record.BatchAtMagic:entries[0].Length]):
			t.Fatal("a flipped bit was not detected")
		case err != nil && !errors.Is(err, queentype.ErrCorruptBatch):
			t.Fatal(err)
		case err != nil:
			damaged++
		}
	}
	if damaged < 400 {
		t.Errorf("%d of 500 damaged rows were found", damaged)
	}
}

// FuzzUnpack checks that decompress never panics and returns the length that the entries
// declare.
func FuzzUnpack(f *testing.F) {
	b := logtest.ValuesBatch(f, logtest.CodecNone, nil, bytes.Repeat([]byte("queen"), 20))
	entries, data := kafkaEntries(f, b, b)
	var row []byte // below CompressBytesMin, to keep the fuzzer fast
	for range 2 {
		block := s2.Encode(nil, b)
		row = append(binary.BigEndian.AppendUint32(row, uint32(len(block))), block...)
	}
	f.Add(row, entries[0].Length, true)
	f.Add(row[:len(row)-1], entries[0].Length, true)
	f.Add(data, entries[0].Length, false)
	f.Fuzz(func(t *testing.T, row []byte, length uint32, compressed bool) {
		if length > 1<<20 {
			return
		}
		h := Header{Entries: []BatchEntry{{Length: length, Flags: flagCompressed}, {Length: entries[1].Length}}}
		if compressed {
			h.Entries[1].Flags = flagCompressed
		}
		got, err := h.decompress(row)
		if err != nil {
			return
		}
		if len(got) < int(length)+int(entries[1].Length) {
			t.Fatalf("%d bytes of batches of %d and %d", len(got), length, entries[1].Length)
		}
		if _, err := record.ParseHeader(got[:length]); err == nil && binary.BigEndian.Uint32(got[record.BatchAtCRC:]) != crc32.Checksum(got[record.BatchAtAttributes:length], record.Castagnoli) {
			t.Fatal("the CRC was not checked")
		}
	})
}

// BenchmarkEncoder compresses 4 MiB of equal-sized batches. Rates refer to the input.
func BenchmarkEncoder(b *testing.B) {
	for _, kind := range []string{"json", "random"} {
		for _, size := range []int{1 << 10, 2 << 10, 4 << 10, 8 << 10, 16 << 10, 64 << 10, 512 << 10} {
			b.Run(fmt.Sprintf("kind=%s/batch=%d", kind, size), func(b *testing.B) {
				r := rand.New(rand.NewPCG(1, 2))
				var batches [][]byte
				for n := 0; n < 4<<20; n += size {
					var values [][]byte
					for left := size; left > 0; left -= 1 << 10 {
						if kind == "json" {
							values = append(values, logtest.OrderJSON(r, 1<<10-40))
						} else {
							values = append(values, logtest.RandomBytes(r, 1<<10))
						}
					}
					batches = append(batches, logtest.ValuesBatch(b, logtest.CodecNone, nil, values...))
				}
				entries, data := kafkaEntries(b, batches...)
				p := Encoder{Entries: entries, Data: data, Header: appendSegmentHeader(nil, goldenBase, entries)}
				b.SetBytes(int64(len(data)))
				stored := 0
				for b.Loop() {
					p.Release()
					p.at, p.done = 0, 0
					for range entries {
						p.Next()
					}
					stored = len(p.Stored())
				}
				b.ReportMetric(float64(stored)/float64(len(data)), "stored/served")
			})
		}
	}
}

// The stored form is the same whichever batches were compressed in advance.
func TestBlocksGiveTheSameStoredForm(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	var batches [][]byte
	for _, value := range [][]byte{logtest.RandomBytes(r, 5000), logtest.OrderJSON(r, 200_000), {1}, logtest.OrderJSON(r, 20_000)} {
		batches = append(batches, logtest.ValuesBatch(t, logtest.CodecNone, nil, value))
	}
	entries, data := kafkaEntries(t, batches...)
	h := Header{Runs: []IDRun{{Base: goldenBase}}, Entries: entries}
	wantHeader, want := Encode(h, data)
	for ahead := range 1 << len(batches) {
		e := Encoder{Header: h.AppendTo(nil), Entries: entries, Data: bytes.Clone(data)}
		for i, b := range batches {
			var block Block
			if ahead>>i&1 == 1 {
				block = Compress(b)
			}
			if block.Memory() > 0 {
				clear(e.Data[e.at:][:len(b)]) // so that compressing it again would show
			}
			e.NextFrom(block)
			clear(block.data)
			block.Release()
		}
		got := e.Stored()
		if !bytes.Equal(got, want) || !bytes.Equal(e.Header, wantHeader) {
			t.Errorf("batches %04b in advance: the stored form differs", ahead)
		}
	}
}
