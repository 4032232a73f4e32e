package suite

import (
	"context"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var quotaCases = []Case{
	{"quotas/client-above-its-rate-is-throttled", throttledClient},
}

func throttledClient(_ context.Context, t *T) {
	version, id, tp := t.Max(kmsg.AlterClientQuotas, Newest), t.name("compat"), t.Topic(1)
	alter := func(key string, rate float64, remove bool) *kmsg.AlterClientQuotasRequest {
		return &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: &id}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: key, Value: rate, Remove: remove}},
		}}}
	}
	admin := t.DialTo(t.leader(tp.Name, 0))
	set := func(key string, rate float64) int16 {
		return Ask[*kmsg.AlterClientQuotasResponse](admin, alter(key, rate, false), version).Entries[0].ErrorCode
	}
	t.WantCode("unknown key", set("unknown", 1), kerr.InvalidRequest.Code)
	t.WantCode("negative rate", set("producer_byte_rate", -1), kerr.InvalidRequest.Code)
	for _, key := range []string{"producer_byte_rate", "consumer_byte_rate"} {
		t.WantCode(key, set(key, 1000), 0)
		t.undo(alter(key, 0, true))
	}
	untilThrottled := func(req kmsg.Request) {
		w := t.DialTo(t.leader(tp.Name, 0))
		w.form = kmsg.NewRequestFormatter(kmsg.FormatterClientID(id))
		for {
			if ms, _ := Ask[kmsg.Response](w, req, t.Max(kmsg.Key(req.Key()), Newest)).(kmsg.ThrottleResponse).Throttle(); ms > 0 {
				return
			}
			if !t.Pause(100 * time.Millisecond) {
				t.Fatalf("%s is not throttled", kmsg.NameForKey(req.Key()))
			}
		}
	}
	produce := ProduceRequest(tp, 1, Part{0, Values(strings.Repeat("x", 15_000)).Encode()})
	untilThrottled(produce)
	untilThrottled(FetchRequest(tp, FetchSpec{MaxBytes: 1 << 20}, 0))
	if ms := Ask[*kmsg.ProduceResponse](admin, produce, t.Max(kmsg.Produce, Newest)).ThrottleMillis; ms != 0 {
		t.Errorf("another client id is throttled for %d ms", ms)
	}
	describe := &kmsg.DescribeClientQuotasRequest{Components: []kmsg.DescribeClientQuotasRequestComponent{{EntityType: "client-id", Match: &id}}}
	if got := Ask[*kmsg.DescribeClientQuotasResponse](admin, describe, 0).Entries; len(got) != 1 || len(got[0].Values) != 2 || got[0].Values[0].Value != 1000 {
		t.Errorf("described %+v, want two rates of 1000", got)
	}
}
