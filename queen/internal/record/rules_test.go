package record

import (
	"errors"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
)

func TestTimestampsAreCheckedAgainstTheClock(t *testing.T) {
	t.Parallel()
	now := time.Now()
	f := func(before, after time.Duration, ok bool, offsets ...time.Duration) {
		t.Helper()
		var records []kmsg.Record
		for i, o := range offsets {
			records = append(records, kmsg.Record{OffsetDelta: int32(i), TimestampDelta64: now.Add(o).UnixMilli()})
		}
		b := logtest.EncodeBatch(t, logtest.CodecNone, records, func(b *kmsg.RecordBatch) { b.FirstTimestamp = 0 })
		info, err := CheckBatch(b, BatchLimits{BatchBytesMax: 1 << 20, DecompressedBytesMax: 4 << 20})
		if err != nil {
			t.Fatal(err)
		}
		o := queentype.QueueOptions{TimestampBeforeMaxMs: before.Milliseconds(), TimestampAfterMaxMs: after.Milliseconds()}
		err = RulesOf(&o, now).Check(b, info, 1<<20)
		if (err == nil) != ok || err != nil && !errors.Is(err, queentype.ErrInvalidTimestamp) {
			t.Errorf("%v within -%v and +%v: %v, want accepted %v", offsets, before, after, err, ok)
		}
		if err == nil {
			return
		}
		var e *queentype.RecordErrors
		if !errors.As(err, &e) || len(e.Records) != 1 || offsets[e.Records[0].Index].Abs() <= max(before, after) && offsets[e.Records[0].Index] != -time.Hour {
			t.Errorf("%v within -%v and +%v: %+v, want the one record named", offsets, before, after, err)
		}
	}
	f(time.Minute, time.Minute, true, 0, time.Minute, -time.Minute)
	f(time.Minute, time.Minute, false, 0, time.Minute+time.Millisecond, 0)
	f(time.Minute, time.Minute, false, 0, -time.Minute-time.Millisecond, 0)
	f(math.MaxInt64, time.Minute, true, -1000*time.Hour)
	f(0, math.MaxInt64, true, 1000*time.Hour)
	none := -time.Duration(now.UnixMilli()+1) * time.Millisecond
	f(time.Minute, time.Minute, true, none)
	f(time.Minute, time.Minute, false, none, -time.Hour)
}
