package storage_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/admin"
	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

const (
	spreadPartitions = 12
	readsTimeout     = time.Minute
)

// writeSpread gives each partition of the queue "q" two messages, in objects of their own. It returns a
// function that opens a broker with empty caches.
func writeSpread(t *testing.T) (f fixture, cold func(*testing.T, ...func(*queen.Config)) fixture) {
	t.Helper()
	db, dir := storetest.Isolated(t), filepath.Join(t.TempDir(), "objects")
	f = openOn(t, db, dir, false, enginetest.ManualMaintenance)
	for n := range 2 * spreadPartitions {
		f.Must(f.Push(t.Context(), []queen.Message{enginetest.Msg("q", fmt.Sprint(n/2), fmt.Sprint("id-", n%2), "1")})[0].Err)
	}
	f.Want(len(f.files()), 2*spreadPartitions)
	return f, func(t *testing.T, change ...func(*queen.Config)) fixture {
		t.Helper()
		return openOn(t, db, dir, false, append(change, enginetest.ManualMaintenance)...)
	}
}

// holdReads holds each read until n have begun. If they never do, the test fails and the reads go on.
func (f fixture) holdReads(n int64) {
	var reads atomic.Int64
	held, release := context.WithCancel(f.T.Context())
	f.onRead.Store(new(hook(func(context.Context) error {
		if reads.Add(1) < n {
			select {
			case <-held.Done():
			case <-time.After(readsTimeout):
				f.T.Errorf("only %d of %d reads were in flight together", reads.Load(), n)
			}
		}
		release()
		return nil
	})))
}

// offsetsAt returns the offset at a timestamp in each partition of writeSpread.
func (f fixture) offsetsAt(timestamp int64) (offsets []int64, _ error) {
	var qs []queen.OffsetQuery
	for n := range int32(spreadPartitions) {
		qs = append(qs, queen.OffsetQuery{Partition: enginetest.At("q", n), Timestamp: timestamp, CurrentEpoch: -1})
	}
	got, err := f.Offsets(f.T.Context(), qs)
	for _, a := range got {
		offsets, err = append(offsets, a.Offset), errors.Join(err, a.Err)
	}
	return offsets, err
}

func TestRequestsReadTheObjectsOfAllPartitionsAtOnce(t *testing.T) {
	t.Parallel()
	w, cold := writeSpread(t)
	for n := range spreadPartitions {
		w.Want(len(enginetest.PopBatch(t, w.Broker, queen.PopRequest{Queue: "q", Partition: fmt.Sprint(n), Group: "running", Batch: 2, Wait: time.Minute}).Messages), 2)
	}
	browse := func(q admin.BrowseQuery) func(fixture) (int, error) {
		return func(f fixture) (int, error) {
			q.Queue, q.Limit = "q", spreadPartitions
			page, err := admin.New(admin.Config{Engine: f.Engine}).As(f.T.Context(), nil).Browse(f.T.Context(), q)
			f.Must(err)
			return len(page.Messages), nil
		}
	}
	lookUp := func(timestamp int64) func(fixture) (int, error) {
		return func(f fixture) (int, error) {
			offsets, err := f.offsetsAt(timestamp)
			return len(slices.DeleteFunc(offsets, func(o int64) bool { return o < 0 })), err
		}
	}
	for name, request := range map[string]func(fixture) (results int, _ error){
		"offsets for a time": lookUp(1), "max timestamps": lookUp(queen.AtMaxTimestamp),
		"oldest messages": browse(admin.BrowseQuery{Order: admin.OldestFirst}),
		"newest messages": browse(admin.BrowseQuery{Order: admin.NewestFirst}),
		"messages since":  browse(admin.BrowseQuery{Order: admin.OldestFirst, Since: time.UnixMilli(1)}),
		"seek to a time": func(f fixture) (int, error) {
			sought, err := f.Seek(f.T.Context(), "sought", "q", "", queen.SeekTo{Time: time.UnixMilli(1)})
			return len(sought), err
		},
		"running jobs": func(f fixture) (int, error) {
			page, err := f.Jobs(f.T.Context(), queen.JobQuery{Queue: "q", Group: "running", State: queen.JobRunning})
			return len(page.Jobs) / 2, err
		},
		"find an id": func(f fixture) (int, error) {
			found, err := f.FindID(f.T.Context(), queen.IDQuery{Queue: "q", ID: []byte("id-0")})
			return len(found.Matches), err
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := cold(t)
			f.holdReads(spreadPartitions)
			results, err := request(f)
			f.Must(err)
			f.Want(results, spreadPartitions)
		})
	}
}

func TestTimeLookupsKeepToTheResponseLimitAndDoNotReadAhead(t *testing.T) {
	t.Parallel()
	_, cold := writeSpread(t)
	f := cold(t, func(c *queen.Config) { c.ReadBytesMax = 1 })
	var reads, running atomic.Int64
	f.onRead.Store(new(hook(func(context.Context) error {
		defer running.Add(-1)
		reads.Add(1)
		if running.Add(1) > 1 {
			t.Error("a second segment is read beyond the limit")
		}
		f.Count("log_segments") // lets another read begin
		return nil
	})))
	offsets, err := f.offsetsAt(1)
	f.Must(err)
	f.Want(offsets, make([]int64, spreadPartitions))
	f.Want(reads.Load(), spreadPartitions)
}
