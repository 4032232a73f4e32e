//go:build long

package storage_test

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

// spreadOffsets returns the offset at a timestamp in each partition of an enginetest.Spread.
func spreadOffsets(t *testing.T, e *enginetest.Broker, timestamp int64) (offsets []int64, _ error) {
	t.Helper()
	var qs []queentype.OffsetQuery
	for n := range int32(enginetest.SpreadPartitions) {
		qs = append(qs, queentype.OffsetQuery{Partition: enginetest.At("q", n), Timestamp: timestamp, CurrentEpoch: -1})
	}
	got, err := e.Offsets(t.Context(), qs)
	for _, a := range got {
		offsets, err = append(offsets, a.Offset), errors.Join(err, a.Err)
	}
	return offsets, err
}

func TestRequestsReadTheObjectsOfAllPartitionsAtOnce(t *testing.T) {
	t.Parallel()
	s := enginetest.WriteSpread(t)
	for n := range enginetest.SpreadPartitions {
		enginetest.PopBatch(t, s.Writer, queentype.PopRequest{Queue: "q", Partition: fmt.Sprint(n), Group: "running", Wait: time.Minute})
	}
	lookUp := func(timestamp int64) func(*enginetest.Broker) (int, error) {
		return func(e *enginetest.Broker) (int, error) {
			offsets, err := spreadOffsets(t, e, timestamp)
			return len(slices.DeleteFunc(offsets, func(o int64) bool { return o < 0 })), err
		}
	}
	for name, request := range map[string]func(*enginetest.Broker) (results int, _ error){
		"offsets for a time": lookUp(1), "max timestamps": lookUp(queentype.AtMaxTimestamp),
		"seek to a time": func(e *enginetest.Broker) (int, error) {
			sought, err := e.Seek(t.Context(), "sought", "q", "", queentype.SeekTo{Time: time.UnixMilli(1)})
			return len(sought), err
		},
		"running jobs": func(e *enginetest.Broker) (int, error) {
			page, err := e.Jobs(t.Context(), queentype.JobQuery{Queue: "q", Group: "running", State: queentype.JobRunning})
			return len(page.Jobs), err
		},
		"find an id": func(e *enginetest.Broker) (int, error) {
			found, err := e.FindID(t.Context(), queentype.IDQuery{Queue: "q", ID: []byte("id-0")})
			return len(found.Matches), err
		},
	} {
		t.Run(name, func(t *testing.T) {
			if results, err := request(s.OpenHeld(t)); err != nil || results != enginetest.SpreadPartitions {
				t.Errorf("%d results, %v", results, err)
			}
		})
	}
}

func TestTimeLookupsKeepToTheResponseLimitAndDoNotReadAhead(t *testing.T) {
	t.Parallel()
	s := enginetest.WriteSpread(t)
	var reads, running atomic.Int64
	e := s.Open(t, func() {
		defer running.Add(-1)
		reads.Add(1)
		if running.Add(1) > 1 {
			t.Error("a second segment is read beyond the limit")
		}
		_, _ = s.Writer.Sizes(t.Context(), []queentype.PartitionRef{enginetest.At("q", 0)}) // a query lets another read begin
	}, func(c *queen.Config) { c.ReadBytesMax = 1 })
	offsets, err := spreadOffsets(t, e, 1)
	if err != nil || !slices.Equal(offsets, make([]int64, enginetest.SpreadPartitions)) || reads.Load() != enginetest.SpreadPartitions {
		t.Errorf("offsets %v after %d reads, %v", offsets, reads.Load(), err)
	}
}
