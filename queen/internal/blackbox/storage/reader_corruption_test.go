//go:build release

package storage_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// One of three partitions is corrupt, in the segment format or in PostgreSQL's storage.
// Requests still return the other two, and the records before the corruption.
func TestCorruptSegmentFailsOnlyItsPartition(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		set   string // SET clause for the second segment; empty drops a TOAST page of the first
		reads []int  // messages expected from offsets 0 and 1; 0 expects an error
	}{
		{"a byte of a value", `data = set_byte(data, octet_length(data) - 10, get_byte(data, octet_length(data) - 10) # 1)`, []int{1, 0}},
		{"its end is missing", `data = substr(data, 1, octet_length(data) - 1)`, []int{1, 0}},
		{"all of it is missing", `data = ''`, []int{1, 0}},
		{"its header", `header = substr(header, 2)`, []int{1, 0}},
		{"a page of TOAST", "", []int{0, 1}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			cfg, damage := corruptibleDB(t, c.set)
			b := enginetest.OpenTwo(t, cfg)
			// Incompressible, and of more than a page.
			value := []byte(`"` + randomText() + `"`)
			for _, p := range []string{"b", "b", "a", "c", "a", "c"} {
				if got := b[0].Push(t.Context(), []queentype.Message{{Queue: "q", Partition: p, Value: value}})[0]; got.Err != nil {
					t.Fatal(got.Err)
				}
			}
			b.Stop(t)
			damage()
			b = enginetest.OpenTwo(t, cfg)
			defer b.Stop(t)

			f, err := b[0].Fetch(t.Context(), queentype.FetchRequest{MaxBytes: 1 << 20, Items: []queentype.FetchItem{
				{Queue: "q", Partition: "a", MaxBytes: 1 << 20},
				{Queue: "q", Partition: "b", MaxBytes: 1 << 20},
				{Queue: "q", Partition: "b", Offset: 1, MaxBytes: 1 << 20},
				{Queue: "q", Partition: "c", MaxBytes: 1 << 20},
			}})
			if err != nil {
				t.Fatal(err)
			}
			for i, want := range []int{2, c.reads[0], c.reads[1], 2} {
				if len(f[i].Messages) != want || (want == 0) != errors.Is(f[i].Err, queentype.ErrCorruptBatch) {
					t.Errorf("item %d: %d messages, %v, want %d", i, len(f[i].Messages), f[i].Err, want)
				}
			}
			// A pop returns the readable records and reports the corruption.
			for i := range c.reads[0] + 1 {
				popped, err := b[1].Pop(t.Context(), queentype.PopRequest{Queue: "q", Partition: "b", Group: "g", Batch: 10, AutoAck: true})
				if last := i == c.reads[0]; last && !errors.Is(err, queentype.ErrCorruptBatch) || !last && (err != nil || len(popped) != 1 || len(popped[0].Messages) != 1) {
					t.Fatalf("pop %d: %d batches, %v", i, len(popped), err)
				}
			}
			// A pop across partitions returns every readable record.
			got := map[string]bool{}
			for deadline := time.Now().Add(time.Minute); len(got) < 4+c.reads[0]; {
				if time.Now().After(deadline) {
					t.Fatalf("popped %v", got)
				}
				popped, err := b[1].Pop(t.Context(), queentype.PopRequest{Queue: "q", Partitions: 3, Batch: 10, Lease: time.Minute})
				if err != nil && !errors.Is(err, queentype.ErrCorruptBatch) {
					t.Fatal(err)
				}
				for _, p := range popped {
					for _, m := range p.Messages {
						if got[m.ID.String()] || !bytes.Equal(m.Value, value) {
							t.Fatal("a message was delivered twice or corrupted")
						}
						got[m.ID.String()] = true
					}
				}
			}
			// Writes still succeed.
			for _, p := range []string{"a", "b"} {
				if got := b[0].Push(t.Context(), []queentype.Message{{Queue: "q", Partition: p, ID: []byte("new"), Value: value}})[0]; got.Err != nil || got.Offset != 2 {
					t.Errorf("push to %s: %+v", p, got)
				}
			}
		})
	}
}

// randomText does not compress, and needs more than a page of PostgreSQL.
func randomText() string {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	rng, out := rand.NewPCG(1, 1), make([]byte, 20_000)
	for i := range out {
		out[i] = letters[rng.Uint64()%64]
	}
	return string(out)
}

// corruptibleDB returns a database and a function that corrupts the second segment of
// partition b or, if set is empty, the first data page.
func corruptibleDB(t *testing.T, set string) (cfg store.Config, damage func()) {
	t.Helper()
	if set != "" {
		cfg = storetest.IsolatedConfig(t)
		pool := storetest.Pool(t, storetest.OpenConfig(t, cfg))
		return cfg, func() {
			if _, err := pool.Exec(t.Context(), `UPDATE log_segments SET `+set+` WHERE end_offset = 1
				AND partition_id = (SELECT id FROM log_partitions WHERE name = 'b')`); err != nil {
				t.Fatal(err)
			}
		}
	}
	s := storetest.NewServer(t)
	cfg = s.Config(t, nil)
	path := enginetest.Query[string](t, storetest.OpenConfig(t, cfg), `SELECT pg_relation_filepath(reltoastrelid) FROM pg_class WHERE oid = 'log_segments'::regclass`)
	return cfg, func() {
		s.Stop(t, "fast")
		f, err := os.OpenFile(filepath.Join(s.Dir, "data", path), os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.Write(make([]byte, 8192)); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		s.Start(t)
	}
}
