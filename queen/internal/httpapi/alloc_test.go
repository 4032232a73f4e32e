// Under the race detector, sync.Pool drops items at random.

//go:build !race

package httpapi

import (
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
)

// Once the scratch pool is warm, a push allocates almost nothing per item. The test is not
// parallel, because it counts the allocations of the whole process.
func TestPushUsesTheMemoryOfOthers(t *testing.T) {
	s := serverOn(&instant{}, Config{})
	const items, pushes = 100, 200
	body := pushBody(items, 256)
	push := func() {
		x := &exchange{s: s, req: httptest.NewRequest("POST", "/api/v1/push", strings.NewReader(body))}
		defer func() { s.budget.Release(x.taken) }()
		x.memory()
		var err error
		x.body, err = s.readBody(x, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		if a, err := s.push(x); err != nil || a.status != 201 {
			t.Fatal(err)
		}
		x.giveBack()
	}
	push()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range pushes {
		push()
	}
	runtime.ReadMemStats(&after)
	// The limit allows for the 5 KB that httptest allocates per request.
	if n := (after.TotalAlloc - before.TotalAlloc) / (items * pushes); n > 100 {
		t.Errorf("%d bytes allocated for each item of %d bytes", n, len(body)/items)
	}
}
