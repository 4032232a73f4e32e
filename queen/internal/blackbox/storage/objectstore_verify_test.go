//go:build long

package storage_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

func TestVerifyReadsAnIntactObjectOnceAndNamesTheDamagedSegment(t *testing.T) {
	t.Parallel()
	f := openTiered(t, false)
	var msgs []queentype.Message
	for partition := range 5 {
		msgs = append(msgs, enginetest.Msg("q", fmt.Sprint(partition), "a", "value"))
	}
	for _, p := range f.Push(t.Context(), msgs) {
		f.Must(p.Err)
	}
	var reads atomic.Int64
	f.onRead.Store(new(hook(func(context.Context) error { reads.Add(1); return nil })))
	files := f.files()
	verify := func() (damaged int) {
		for _, file := range files {
			f.Must(f.DB.VerifyObject(t.Context(), f.remote, uuid.MustParse(filepath.Base(file)), func(store.ObjectSegment, error) { damaged++ }))
		}
		return damaged
	}
	if damaged := verify(); damaged != 0 || len(files) >= len(msgs) || reads.Load() != int64(len(files)) {
		t.Errorf("%d reads of %d objects found %d damaged segments", reads.Load(), len(files), damaged)
	}

	data, err := os.ReadFile(files[0])
	f.Must(err)
	data[len(data)-1]++
	f.Must(errors.Join(os.Chmod(files[0], 0o600), os.WriteFile(files[0], data, 0o600)))
	if damaged := verify(); damaged != 1 {
		t.Errorf("one changed byte damaged %d segments", damaged)
	}
}

func TestVerifyReadsALargeObjectInFewRanges(t *testing.T) {
	t.Parallel()
	f := openTiered(t, true)
	for i := range 40 { // 20 MB, whose order in the file is not that of the partitions
		value := make([]byte, 500_000)
		_, _ = rand.Read(value)
		f.Must(f.Push(t.Context(), []queentype.Message{enginetest.Msg("q", fmt.Sprint(i%5), fmt.Sprint(i), string(value))})[0].Err)
	}
	var reads atomic.Int64
	f.onRead.Store(new(hook(func(context.Context) error { reads.Add(1); return nil })))
	files := f.files()
	for _, file := range files {
		f.Must(f.DB.VerifyObject(t.Context(), f.remote, uuid.MustParse(filepath.Base(file)), func(_ store.ObjectSegment, err error) { t.Error(err) }))
	}
	if got := int(reads.Load()); got < 3 || got > len(files)+2 {
		t.Errorf("%d reads of 20 MB in %d objects, want ranges of 8 MiB", got, len(files))
	}
}
