package share

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen/internal/groupcommit"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const tenantRecords = 100

// tenantSegment returns the segment with the index n. It has 1 MB of records, all with the key n.
func tenantSegment(t *testing.T, n int64) *segment.Segment {
	msgs := make([]*queentype.Message, tenantRecords)
	for i := range msgs {
		msgs[i] = &queentype.Message{Key: fmt.Append(nil, n), Value: make([]byte, 10_000)}
	}
	data, entries := segment.AppendNative(nil, msgs, time.Now(), 1<<20)
	seg, err := segment.New(n*tenantRecords, (n+1)*tenantRecords-1, 0, time.Now(), segment.Header{Runs: []segment.IDRun{{}}, Entries: entries}, data)
	if err != nil {
		t.Fatal(err)
	}
	return seg
}

func TestPartitionsAndKeysShareTheReadAheadMemory(t *testing.T) {
	t.Parallel()
	const tenants = 40
	var total atomic.Int64
	caches := make([]readAhead, 3)
	state := &snapshot{ShareState: store.ShareState{KeyOrder: true, Waiting: 1, Next: tenants * tenantRecords}}
	for n := range int64(tenants) {
		seg := tenantSegment(t, n)
		for i := range caches {
			caches[i].add(seg.Base, []*segment.Segment{seg})
			if err := caches[i].byKey.fill(seg, state.Next, []int64{seg.Base + 1}, time.Now()); err != nil {
				t.Fatal(err)
			}
			caches[i].trim(state, &total)
		}
	}
	for i := range caches {
		cached := caches[i].byKey.records
		for base := int64(0); base < state.Next; base += tenantRecords {
			if cached[base] != nil || cached[base+1] == nil || cached[base+20] == nil {
				t.Errorf("partition %d must keep the records from offset %d on, and not the finished one before", i, base+1)
			}
		}
		if len(cached)*10_000 > readAheadTotalMax/len(caches) {
			t.Errorf("partition %d keeps %d records", i, len(cached))
		}
		caches[i].byKey.prune(0, time.Now().Add(2*keyIdleAfter))
		if size := caches[i].byKey.size; size != 0 {
			t.Errorf("idle keys keep %d bytes", size)
		}
		caches[i].trim(&snapshot{ShareState: store.ShareState{Next: state.Next}}, &total)
	}
	if total.Load() != 0 {
		t.Errorf("drained partitions keep %d bytes", total.Load())
	}
}

// A waiting fetch keeps its partitions in use without any commit, for example while all keys are held.
func TestStuckPartitionsLeaveReadAheadMemoryToOthers(t *testing.T) {
	t.Parallel()
	svc := &RecordLocks{partitions: map[partitionKey]*partition{}}
	seg := tenantSegment(t, 0)
	for n := range int64(100) {
		p := &partition{users: 1, commits: groupcommit.NewSerial[*operation](nil)}
		p.Partition, p.state.ShareState = n, store.ShareState{KeyOrder: true, Waiting: 1, Next: tenantRecords}
		p.readAhead.add(0, []*segment.Segment{seg})
		svc.trimReadAhead(p)
		svc.partitions[p.partitionKey] = p
	}
	svc.dropIdleReadAhead(time.Hour)
	if n := svc.readAheadBytes.Load(); n == 0 || n > readAheadTotalMax*3/4 {
		t.Errorf("waiting records take %d bytes", n)
	}
	svc.dropIdleReadAhead(0)
	if n := svc.readAheadBytes.Load(); n != 0 {
		t.Errorf("idle partitions keep %d bytes", n)
	}
}
