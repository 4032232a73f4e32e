package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"queenmq/queen"
	"queenmq/queen/api"
)

// leaseOne pops a message for group g, and returns its ack.
func (s *secured) leaseOne(queue string) string {
	var batch api.Batch
	s.must(json.Unmarshal([]byte(s.send("", "POST pop/queue/"+queue+"?batch=1&consumerGroup=g", 200)), &batch))
	return string(encode(batch.Messages[0].Ack("completed")))
}

// ackCodes pops with acks, and returns their error codes.
func (s *secured) ackCodes(authorization, queue, query string, status int, acks ...string) string {
	s.t.Helper()
	var got struct{ Acknowledgments, Items []struct{ Code string } }
	request := fmt.Sprintf(`POST pop/queue/%s?consumerGroup=g%s {"acknowledgments":[%s]}`, queue, query, strings.Join(acks, ","))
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
		if got := s.ackCodes(c.who, c.queue, "", c.status, c.acks...); got != c.want {
			t.Errorf("pop from %s with %s: %s, want %s", c.queue, c.acks, got, c.want)
		}
	}
}

// ackless is a program's engine that was written before pops carried acks.
type ackless struct {
	*queen.Engine
	waits chan bool
}

func (e ackless) Pop(ctx context.Context, r queen.PopRequest) ([]queen.Popped, error) {
	e.waits <- r.Wait > 0
	r.Acks, r.Wait = nil, 0
	return e.Engine.Pop(ctx, r)
}

func TestAPopsAcksReachAnEngineThatIgnoresThem(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.seed()
	ack := s.leaseOne("common")
	s.engine = ackless{s.engine.(*queen.Engine), make(chan bool, 2)}
	for _, want := range []string{"[{}]", "[{lease_lost}]"} {
		if got := s.ackCodes("", "common", "", 200, ack); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestAPopWithALargeBodyDoesNotWait(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	e := ackless{s.engine.(*queen.Engine), make(chan bool, 1)}
	s.engine = e
	for padding, want := range map[int]bool{16_000: true, 17_000: false} {
		if s.ackCodes("", "q", "&wait=true", 200, strings.Repeat(" ", padding)); <-e.waits != want {
			t.Errorf("with %d bytes, waiting is not %t", padding, want)
		}
	}
}
