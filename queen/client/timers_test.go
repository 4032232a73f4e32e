package client_test

import (
	"fmt"
	"testing"
	"time"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

func TestTimersKeepTheirMessage(t *testing.T) {
	t.Parallel()
	c, err := client.New(client.Config{URL: serve(t)})
	must(t, err)
	defer c.Close()
	at := &api.Time{Time: time.Date(2099, 1, 2, 3, 4, 5, 0, time.UTC)}
	results, err := c.Timers(t.Context(),
		api.TimerOp{Op: "schedule", Queue: "q", TimerKey: "a/b", DeliverAt: at, Payload: []byte{}, Key: []byte{0xff}, Headers: []api.Header{{Key: "h", Value: new("v")}, {Key: "null"}}},
		api.TimerOp{Op: "cancel", Queue: "q", TimerKey: "none"})
	must(t, err)
	got, err := c.Timer(t.Context(), "q", "a/b")
	must(t, err)
	const want = "scheduled absent 2099-01-02T03:04:05.000Z false ff v <nil>"
	if text := fmt.Sprintf("%s %s %s %t %x %s %v", results[0].Status, results[1].Status, got.DeliverAt, got.Tombstone, got.KeyBase64, *got.Headers[0].Value, got.Headers[1].Value); text != want {
		t.Errorf("got %s, want %s", text, want)
	}
}

func TestTimersRepeat(t *testing.T) {
	t.Parallel()
	c, err := client.New(client.Config{URL: serve(t)})
	must(t, err)
	defer c.Close()
	results, err := c.Timers(t.Context(),
		api.TimerOp{Op: "schedule", Queue: "q", TimerKey: "a", Data: []byte("1"), Every: time.Hour.String()},
		api.TimerOp{Op: "schedule", Queue: "q", TimerKey: "b", Data: []byte("1"), Cron: "@yearly", TimeZone: "Asia/Tokyo"})
	must(t, err)
	got, err := c.Timer(t.Context(), "q", "b")
	must(t, err)
	hourly, yearly := results[0].Repeat, got.Repeat
	const want = "1h0m0s 4h0m0s @yearly Asia/Tokyo 12-31 15"
	if text := fmt.Sprint(hourly.Every, " ", hourly.Next[4].Sub(results[0].DeliverAt.Time), " ", yearly.Cron, " ", yearly.TimeZone, yearly.Next[1].UTC().Format(" 01-02 15")); text != want {
		t.Errorf("got %s, want %s", text, want)
	}
}
