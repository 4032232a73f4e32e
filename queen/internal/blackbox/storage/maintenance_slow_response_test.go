//go:build long

package storage_test

import (
	"bytes"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// A segment is compacted while a response that would cache it is in transit.
func TestASlowResponseDoesNotBringCompactedRecordsBack(t *testing.T) {
	t.Parallel()
	const removed = "superseded-value"
	for _, slow := range []string{"read", "write"} {
		t.Run(slow, func(t *testing.T) {
			t.Parallel()
			db := storetest.Isolated(t)
			var marker atomic.Pointer[[]byte]
			held, resume := make(chan struct{}), make(chan struct{})
			release := sync.OnceFunc(func() { close(resume) })
			e := enginetest.Open(t, storetest.Intercept(t, db, func(request []byte) bool {
				if m := marker.Load(); m != nil && bytes.Contains(request, *m) && marker.CompareAndSwap(m, nil) {
					close(held)
					<-resume
				}
				return true
			}))
			other := enginetest.Open(t, db)
			enginetest.CompactedTopic(t, e, "t")
			at, batch := enginetest.At("t", 0), enginetest.PairsBatch(t, logtest.CodecNone, enginetest.KeyValue("k", removed))
			read := func() queentype.ReadAnswer {
				return enginetest.ReadPartition(t, e, queentype.ReadItem{Partition: at, LastFetchedEpoch: -1}, 0)
			}
			call, request := func() { enginetest.AppendBatch(t, e, at, batch) }, []byte(removed)
			if slow == "read" {
				enginetest.AppendBatch(t, other, at, batch)
				call, request = func() { read() }, binary.BigEndian.AppendUint32(nil, 1<<20) // its byte limit
			}
			marker.Store(&request)
			done := make(chan struct{})
			go func() { defer close(done); call() }()
			defer func() { release(); <-done }()
			select {
			case <-held:
			case <-done:
				t.Fatal("no response was delayed")
			}
			enginetest.AppendPairs(t, other, "t", enginetest.KeyValue("k", "newer"))
			enginetest.AppendPairs(t, other, "t", enginetest.KeyValue("last", "spared"))
			enginetest.CompactNow(t, other)
			enginetest.WantContents(t, other, "t", "1 k=newer", "2 last=spared")
			enginetest.CompactNow(t, e) // notices the compaction
			release()
			<-done

			enginetest.CompactNow(t, e)
			p, err := e.Catalog.Partition(t.Context(), at)
			if err != nil {
				t.Fatal(err)
			}
			if cached, _, _ := e.LogCache.Segments(p.ID, e.DB.Incarnation().Epoch, 0, 1<<20); len(cached) > 0 && bytes.Contains(cached[0].Data, []byte(removed)) {
				t.Error("the log cache holds a record that compaction has removed")
			}
		})
	}
}
