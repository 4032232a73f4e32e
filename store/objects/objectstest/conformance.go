// Package objectstest tests object stores. Call [Conformance] from the tests of each
// implementation.
//
// It is for Queen's own packages, and may change in any release.
package objectstest

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"sync"
	"testing"

	"queenmq/store/objects"
)

// Conformance checks the contract of [objects.Store]. open must return an empty store.
func Conformance(t *testing.T, open func(*testing.T) objects.Store) {
	t.Helper()
	for name, check := range map[string]func(checker){
		"ranges": checker.ranges, "replace and delete": checker.replaceAndDelete, "list": checker.list, "refusals": checker.refusals,
	} {
		t.Run(name, func(t *testing.T) { check(checker{t, open(t)}) })
	}
}

type checker struct {
	*testing.T
	store objects.Store
}

func (c checker) want(got, want error) {
	c.Helper()
	if !errors.Is(got, want) {
		c.Errorf("got error %v, want %v", got, want)
	}
}

func (c checker) ranges() {
	data := make([]byte, 1<<20)
	_, _ = rand.Read(data)
	c.want(c.store.Put(c.Context(), "a", data[:10], nil, data[10:len(data)-5], data[len(data)-5:]), nil)
	for _, r := range [][2]int{{0, 1}, {0, len(data)}, {5, 70_000}, {len(data) - 1, len(data)}} {
		got := make([]byte, r[1]-r[0])
		c.want(c.store.ReadAt(c.Context(), "a", got, int64(r[0])), nil)
		if !bytes.Equal(got, data[r[0]:r[1]]) {
			c.Errorf("range %v has other bytes", r)
		}
	}
	for _, position := range []int{len(data) - 1, len(data), 2 * len(data)} {
		c.want(c.store.ReadAt(c.Context(), "a", make([]byte, 2), int64(position)), objects.ErrTruncated)
	}
}

func (c checker) replaceAndDelete() {
	for _, text := range []string{"the first", "second"} {
		c.want(c.store.Put(c.Context(), "a", []byte(text)), nil)
		if size, err := c.store.Size(c.Context(), "a"); err != nil || size != int64(len(text)) {
			c.Errorf("size of %q: %d, %v", text, size, err)
		}
	}
	for range 2 {
		c.want(c.store.Delete(c.Context(), "a"), nil)
	}
	c.want(c.store.ReadAt(c.Context(), "a", make([]byte, 1), 0), objects.ErrNotFound)
	_, err := c.store.Size(c.Context(), "a")
	c.want(err, objects.ErrNotFound)
}

func (c checker) list() {
	want, got := map[string]int64{}, map[string]int64{}
	var wg sync.WaitGroup
	for i := range int64(12) {
		name := fmt.Sprint("object-", i)
		want[name] = i + 1
		wg.Go(func() { c.want(c.store.Put(c.Context(), name, make([]byte, i+1)), nil) })
	}
	wg.Wait()
	for range c.store.List(c.Context()) {
		break // panics if the iterator continues
	}
	for info, err := range c.store.List(c.Context()) {
		c.want(err, nil)
		got[info.Name] += info.Size
	}
	if !maps.Equal(got, want) {
		c.Errorf("listed %v, want %v", got, want)
	}
}

func (c checker) refusals() {
	for _, name := range []string{"", "..", "a/b"} {
		if c.store.Put(c.Context(), name, []byte("x")) == nil || c.store.Delete(c.Context(), name) == nil {
			c.Errorf("the name %q was accepted", name)
		}
	}
	ctx, cancel := context.WithCancel(c.Context())
	cancel()
	c.want(c.store.Put(ctx, "a", []byte("x")), context.Canceled)
	c.want(c.store.ReadAt(ctx, "a", make([]byte, 1), 0), context.Canceled)
}
