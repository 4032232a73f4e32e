//go:build long

package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"

	"queenmq/queen/api"
	"queenmq/queen/queentype"
)

// leaseOne pops a message for group g, and returns its ack.
func (s *secured) leaseOne(queue string) string {
	var batch api.Batch
	s.must(json.Unmarshal([]byte(s.send("", "POST pop/queue/"+queue+"?batch=1&consumerGroup=g", 200)), &batch))
	return string(encode(batch.Messages[0].Ack("completed")))
}

// ackCodes pops with acks, and returns their error codes.
func (s *secured) ackCodes(authorization, queue string, status int, acks ...string) string {
	s.t.Helper()
	var got struct{ Acknowledgments, Items []struct{ Code string } }
	request := fmt.Sprintf(`POST pop/queue/%s?consumerGroup=g {"acknowledgments":[%s]}`, queue, strings.Join(acks, ","))
	s.must(json.Unmarshal([]byte(s.send(authorization, request, status)), &got))
	return fmt.Sprint(append(got.Acknowledgments, got.Items...))
}

func TestAPopsAcksNeedTheirOwnPermissions(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.seed()
	client := s.bearer("read:topic:common", "read:group:g")
	common, hidden := s.leaseOne("common"), s.leaseOne("hidden")
	for _, c := range []struct {
		who, queue string
		status     int
		acks       []string
		want       string
	}{
		{client, "hidden", 403, []string{common}, "[]"},
		{client, "common", 200, []string{hidden}, "[{forbidden}]"},
		{client, "common", 200, []string{hidden, common}, "[{forbidden} {}]"}, // so the denied pop has not applied it
		{"", "common", 200, []string{hidden}, "[{}]"},
	} {
		if got := s.ackCodes(c.who, c.queue, c.status, c.acks...); got != c.want {
			t.Errorf("pop from %s with %s: %s, want %s", c.queue, c.acks, got, c.want)
		}
	}
}

// parking is an engine whose pops report whether they may wait, and then do until they are ended.
type parking struct {
	noEngine
	waits chan bool
	end   chan struct{}
}

func (e parking) Pop(_ context.Context, r queentype.PopRequest) ([]queentype.Popped, error) {
	e.waits <- r.Wait > 0
	if r.Wait > 0 {
		<-e.end
	}
	return nil, nil
}

func TestWaitingPopsLeaveTheBodyBudgetToPushes(t *testing.T) {
	t.Parallel()
	e := parking{waits: make(chan bool), end: make(chan struct{})}
	defer close(e.end)
	s := serverOn(e, Config{InFlightBytesMax: 1 << 20, PushBytesMax: 1 << 20})
	var wg sync.WaitGroup
	pop := func(acks string, want bool) {
		t.Helper()
		wg.Go(func() {
			do(s, "POST", "/api/v1/pop/queue/q?wait=true", `{"acknowledgments":[`+acks+strings.Repeat(" ", 100_000)+`]}`)
		})
		if <-e.waits != want {
			t.Fatalf("a pop with the acks [%s] waits: %t", acks, !want)
		}
	}
	const ack = `{"transactionId":"a","partitionId":"none","status":"completed"}`
	for range 2 { // the second time, after the waits have ended
		for _, want := range []bool{true, true, false} {
			pop(ack, want)
		}
		for range 12 {
			pop("", true)
		}
		for range 14 {
			e.end <- struct{}{}
		}
		wg.Wait()
	}
}
