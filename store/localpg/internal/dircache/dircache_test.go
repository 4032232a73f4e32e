package dircache

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
)

func TestEachEntryIsBuiltOnceUnlessItIsUnusable(t *testing.T) {
	home := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", home)
	var builds atomic.Int32
	fill := func(key string) {
		dir := filepath.Join(t.TempDir(), "d")
		_, err := Fill(t.Context(), dir, key, slog.New(slog.DiscardHandler), func() error {
			builds.Add(1)
			return errors.Join(os.Mkdir(dir, 0o700), os.Mkdir(dir+"/empty", 0o700), os.WriteFile(dir+"/file", []byte(key), 0o600))
		})
		text, _ := os.ReadFile(dir + "/file")
		if _, missing := os.Stat(dir + "/empty"); err != nil || missing != nil || string(text) != key {
			t.Errorf("%s: got %q, %v, %v", key, text, err, missing)
		}
	}
	want := func(n int32, when string) (entries []string) {
		t.Helper()
		if got := builds.Swap(0); got != n {
			t.Errorf("%d builds %s, want %d", got, when, n)
		}
		entries, _ = filepath.Glob(home + "/queen/templates/*.zip")
		return entries
	}
	var starts sync.WaitGroup
	for range 8 {
		starts.Go(func() { fill("content") })
	}
	starts.Wait()
	entry := want(1, "side by side")[0]

	stored, err := os.ReadFile(entry)
	if err := errors.Join(err, os.WriteFile(entry, bytes.Replace(stored, []byte("content"), []byte("damaged"), 1), 0o600)); err != nil {
		t.Fatal(err)
	}
	fill("content")
	fill("content")
	want(1, "after damage")

	for _, key := range []string{"a", "b", "c", "d", "e"} {
		fill(key)
	}
	entries := want(5, "for other keys")
	if len(entries) != entriesMax {
		t.Errorf("kept %v", entries)
	}
	t.Setenv("XDG_CACHE_HOME", entries[0]) // not a directory
	fill("e")
	want(1, "without a cache")
}
