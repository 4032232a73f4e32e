package harness

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/broker"
	"queenmq/compat/internal/suite"
)

// CaseMax is the timeout of a case. It allows for a busy machine.
const CaseMax = 5 * time.Minute

// On runs steps like a suite case against one broker, which gives them the helpers of suite.T.
func On(t *testing.T, p *broker.Process, steps func(ctx context.Context, k *suite.T)) {
	t.Helper()
	OnAddr(t, p.Kafka, CaseMax, steps)
}

// OnAddr is On with any Kafka address and timeout. It logs the notes of the steps.
func OnAddr(t *testing.T, addr string, timeout time.Duration, steps func(ctx context.Context, k *suite.T)) {
	t.Helper()
	switch f := suite.RunSteps(t.Context(), []string{addr}, nil, timeout, steps); {
	case f.Failed || f.Skipped:
		t.Fatalf("%s: %s", addr, f.Detail)
	case f.Detail != "":
		t.Log(f.Detail)
	}
}

// Kafka returns a franz-go client that is closed when the test ends.
func Kafka(t *testing.T, p *broker.Process, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(p.Kafka)}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.CloseAllowingRebalance)
	return cl
}

// ReadAll reads a topic from its start until it has n records.
func ReadAll(ctx context.Context, t *testing.T, p *broker.Process, topic string, n int) []*kgo.Record {
	t.Helper()
	cl := Kafka(t, p, kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	var rs []*kgo.Record
	var last error
	for len(rs) < n {
		fs := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("%d of %d records came; last error: %v", len(rs), n, last)
		}
		for _, e := range fs.Errors() {
			// Metadata lists a killed broker for a few more seconds, and another program may have
			// taken its port by then.
			var foreign *kgo.ErrFirstReadEOF
			if !errors.As(e.Err, &foreign) {
				t.Fatal(e.Err)
			}
			last = e.Err
		}
		rs = append(rs, fs.Records()...)
	}
	return rs
}
