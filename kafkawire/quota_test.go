package kafkawire

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
)

func TestQuotas(t *testing.T) {
	t.Parallel()
	realm := newRealm(t)
	realm.grant("*", access.All, access.Topic("t"))
	d := realm.open(t)
	admin := d.dial()
	type part = kmsg.AlterClientQuotasRequestEntryEntity
	set := func(validateOnly bool, entity ...part) int16 {
		ops := []kmsg.AlterClientQuotasRequestEntryOp{{Key: access.ProducerByteRate, Value: 1000}, {Key: access.ConsumerByteRate, Value: 1000}}
		req := &kmsg.AlterClientQuotasRequest{ValidateOnly: validateOnly, Entries: []kmsg.AlterClientQuotasRequestEntry{{Entity: entity, Ops: ops}}}
		return ask[*kmsg.AlterClientQuotasResponse](admin, req).Entries[0].ErrorCode
	}
	user, anyClient := part{Type: entityUser, Name: new("u")}, part{Type: entityClientID}
	admin.want("valid entities", cmp.Or(set(false, user), set(false, user, anyClient), set(true, anyClient)), errcode.None)
	for _, entity := range [][]part{nil, {user, user}, {{Type: entityIP}}} {
		admin.want("invalid entity", set(false, entity...), errcode.InvalidRequest)
	}
	type filter = kmsg.DescribeClientQuotasRequestComponent
	describe := func(want int, strict bool, filters ...filter) {
		t.Helper()
		got := ask[*kmsg.DescribeClientQuotasResponse](admin, &kmsg.DescribeClientQuotasRequest{Strict: strict, Components: filters})
		if got.ErrorCode != errcode.None || len(got.Entries) != want {
			t.Errorf("%+v, want %d entries", got, want)
		}
	}
	describe(2, false)
	describe(2, false, filter{EntityType: entityUser, Match: user.Name})
	describe(1, true, filter{EntityType: entityUser, MatchType: kmsg.QuotasMatchTypeAny})
	describe(0, false, filter{EntityType: entityUser, MatchType: kmsg.QuotasMatchTypeDefault})
	describe(1, false, filter{EntityType: entityClientID, MatchType: kmsg.QuotasMatchTypeDefault})

	// A client that ignores the throttle time has to wait for it anyway.
	throttle := func(c *client, req kmsg.Request) time.Duration {
		ms, _ := ask[kmsg.Response](c, req).(kmsg.ThrottleResponse).Throttle()
		return time.Duration(ms) * time.Millisecond
	}
	for _, req := range []kmsg.Request{produceRequest(9, -1, "t", batch(nil, record{value: strings.Repeat("x", 1200)})), fetchRequest(12, "t", 0, 0)} {
		c, start := d.as("u"), time.Now()
		pause := throttle(c, req)
		ask[kmsg.Response](c, kmsg.NewPtrApiVersionsRequest())
		if took := time.Since(start); pause < 200*time.Millisecond || pause > 400*time.Millisecond || took < pause {
			t.Errorf("%T: throttled for %v, and served again after %v", req, pause, took)
		}
		if pause := throttle(d.as("other"), req); pause != 0 {
			t.Errorf("%T: another user is throttled for %v", req, pause)
		}
	}
}

// limitUser gives the user u a quota of one byte per second, which a single record uses up for minutes.
func limitUser(t *testing.T, quota string) *securedServer {
	t.Helper()
	realm := newRealm(t)
	realm.grant("*", access.All, access.Topic("t"), access.Group("g"))
	entity := access.QuotaEntity{User: access.QuotaName{Scope: access.ScopeNamed, Name: "u"}}
	realm.must(realm.AlterQuotas(t.Context(), nil, []access.QuotaChange{{Entity: entity, Key: quota, Value: 1}}))
	return realm.open(t)
}

func TestAFetchQuotaHoldsAcrossConnections(t *testing.T) {
	t.Parallel()
	d := limitUser(t, access.ConsumerByteRate)
	ask[kmsg.Response](d.dial(), produceRequest(9, -1, "t", batch(nil, record{value: strings.Repeat("x", 500)})))
	for i, step := range []struct {
		user               string
		records, throttled bool
	}{{"u", true, true}, {"u", false, true}, {"u", false, true}, {"other", true, false}} {
		resp := ask[*kmsg.FetchResponse](d.as(step.user), fetchRequest(12, "t", 0, time.Minute))
		if p := fetched(resp); len(p.RecordBatches) > 0 != step.records || resp.ThrottleMillis > 0 != step.throttled || p.HighWatermark != 1 || p.ErrorCode != 0 {
			t.Errorf("fetch %d: %d bytes, throttled for %d ms, high watermark %d, code %d; want %+v", i, len(p.RecordBatches), resp.ThrottleMillis, p.HighWatermark, p.ErrorCode, step)
		}
	}
	if resp := ask[*kmsg.ShareFetchResponse](d.as("u"), shareFetchRequest("g", [16]byte{1}, 0)); resp.ErrorCode != 0 || resp.ThrottleMillis == 0 {
		t.Errorf("a share fetch was not throttled: %+v", resp)
	}
}

func TestAProduceQuotaHoldsAcrossConnections(t *testing.T) {
	t.Parallel()
	d := limitUser(t, access.ProducerByteRate)
	first := d.as("u")
	first.want("Produce", first.produceCode(), errcode.None)
	d.as("u").send(oneRecord())
	poll.Until(t, "the second connection is paused", func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		paused := 0
		for c := range d.conns {
			if c.throttleLeft() > 0 {
				paused++
			}
		}
		return paused == 2
	})
	if end := d.end("t", 0); end != 1 {
		t.Errorf("%d records were stored, want only the first", end)
	}
}
