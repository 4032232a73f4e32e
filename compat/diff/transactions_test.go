//go:build clients

package diff

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/internal/suite"
)

// diffProducer initializes a transactional id that is compared by its label.
func (s *side) diffProducer(protocol suite.TxnProtocol) *suite.TxnProducer {
	p := s.TxnProducer(protocol)
	s.members[p.Name] = "the-id"
	return p
}

// diffEndTxn sends EndTxn in every state, with the current and the previous epoch.
func diffEndTxn(s *side) {
	tp := s.made("end-txn", 1, nil)
	states := []struct {
		name  string
		enter func(p *suite.TxnProducer)
	}{
		{"empty", func(p *suite.TxnProducer) { s.MustSucceed("InitProducerId", p.Init()) }},
		{"ongoing", func(p *suite.TxnProducer) { p.Abort(); p.Write(tp, 0, "a") }},
		{"committed", func(p *suite.TxnProducer) { p.Write(tp, 0, "a"); p.Commit() }},
		{"aborted", func(p *suite.TxnProducer) { p.Write(tp, 0, "a"); p.Abort() }},
	}
	for _, state := range states {
		for behind, epoch := range []string{"current", "previous"} {
			for _, outcome := range []string{"commit", "abort"} {
				for _, version := range []int16{4, 5} {
					p := s.diffProducer(suite.TxnV2)
					state.enter(p)
					p.Epoch -= int16(behind)
					s.ask(fmt.Sprintf("%s-%s-%s", state.name, epoch, outcome), version, p.EndRequest(outcome == "commit"))
				}
			}
		}
	}
	p := s.diffProducer(suite.TxnV2)
	p.Timeout = 3 * time.Second
	p.Restart()
	p.Write(tp, 0, "a")
	p.AwaitState("CompleteAbort")
	s.ask("timed-out-commit", 5, p.EndRequest(true))
	s.ask("timed-out-abort", 5, p.EndRequest(false))
	s.ask("timed-out", 5, p.InitRequest())
}

// diffTransactionErrors sends invalid transactional requests.
func diffTransactionErrors(s *side) {
	tp, group := s.made("transactions", 2, nil), s.Group()
	p, idle := s.diffProducer(suite.TxnV1), s.diffProducer(suite.TxnV1)
	idle.Restart()
	p.Restart()
	p.Write(tp, 0, "a")
	for _, c := range []struct {
		label  string
		change func(*suite.TxnProducer)
	}{
		{"old-epoch", func(p *suite.TxnProducer) { p.Epoch-- }},
		{"future-epoch", func(p *suite.TxnProducer) { p.Epoch += 5 }},
		{"wrong-producer", func(p *suite.TxnProducer) { p.ID += 1 << 40 }},
		{"unknown-id", func(p *suite.TxnProducer) { p.Name += "-unknown" }},
		{"empty-id", func(p *suite.TxnProducer) { p.Name = "" }},
	} {
		bad := *p
		c.change(&bad)
		s.each(c.label, func() kmsg.Request { return bad.AddRequest(tp, 1) })
		s.each(c.label, func() kmsg.Request { return bad.AddGroupRequest(group) })
		s.each(c.label, func() kmsg.Request { return bad.EndRequest(true) })
		s.each(c.label, func() kmsg.Request { return bad.OffsetRequest(group, tp, suite.Commit{}) })
		s.ends(c.label, func() kmsg.Request { return bad.ProduceRequest(tp, 1, bad.Batch(tp, 1, "b")) })
		// With a transaction open, Kafka would abort it before it checks the epoch.
		bad = *idle
		c.change(&bad)
		s.ask(c.label, 3, bad.InitRequest())
		s.ask(c.label, 4, bad.InitRequest())
	}
	s.ends("unknown-partition", func() kmsg.Request { return p.AddRequest(tp, 1, 7, -1) })
	s.ends("unknown-topic", func() kmsg.Request { return p.AddRequest(noTopic, 0) })
	for _, v := range []int16{10, 11} {
		s.ask("not-added", v, p.ProduceRequest(tp, 1, p.Batch(tp, 1, "b")))
	}
	for _, v := range []int16{3, 4} {
		s.ask("not-added", v, p.OffsetRequest(group, tp, suite.Commit{}))
	}
	s.ask("flag-without-id", 11, suite.ProduceRequest(tp, -1, suite.Part{Partition: 0, Records: p.Batch(tp, 0, "b").Encode()}))
	s.ask("id-without-flag", 11, p.ProduceRequest(tp, 0, suite.Values("b").From(p.ID, p.Epoch, 1)))

	s.MustSucceed("AddOffsetsToTxn", p.AddGroup(group))
	offset := func(label string, tp suite.Topic, c suite.Commit) {
		for _, v := range []int16{3, s.served[kmsg.TxnOffsetCommit.Int16()].Max} {
			s.ask(label, v, p.OffsetRequest(group, tp, c))
		}
	}
	offset("unknown-group", tp, suite.Commit{Member: "nobody", Generation: 1})
	offset("unknown-topic", noTopic, suite.Commit{})
	offset("unknown-partition", tp, suite.Commit{Partition: 7})
	offset("long-metadata", tp, suite.Commit{Metadata: kmsg.StringPtr(strings.Repeat("m", 5000))})
	offset("good", tp, suite.Commit{Offset: 1})
	stable := suite.OffsetFetchRequest(group, 7, tp)
	stable.RequireStable = true
	s.ask("pending", 7, stable)

	group = s.Group()
	s.MustSucceed("AddOffsetsToTxn", p.AddGroup(group))
	join := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	join.Group, join.MemberID, join.RebalanceTimeoutMillis = group, "member", 60_000
	join.SubscribedTopicNames, join.Topics = []string{tp.Name}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	epoch := suite.Ask[*kmsg.ConsumerGroupHeartbeatResponse](s.w, join, 1).MemberEpoch
	offset("consumer", tp, suite.Commit{Member: "member", Generation: epoch})
	offset("consumer-wrong-epoch", tp, suite.Commit{Member: "member", Generation: epoch + 1})
	offset("consumer-unknown", tp, suite.Commit{Member: "nobody", Generation: epoch})
	offset("consumer-unnamed", tp, suite.Commit{})
}

// diffTransactionAdmin covers the requests of kafka-transactions.sh.
func diffTransactionAdmin(s *side) {
	tp := s.made("transaction-admin", 2, nil)
	p := s.diffProducer(suite.TxnV1)
	describe := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{p.Name, "diff-unknown", ""}}
	s.last("empty", describe)
	p.Write(tp, 0, "a")
	s.last("ongoing", describe)
	list := func(label string, change func(*kmsg.ListTransactionsRequest)) {
		req := kmsg.NewPtrListTransactionsRequest()
		req.ProducerIDFilters = []int64{p.ID}
		change(req)
		s.last(label, req)
	}
	list("states", func(r *kmsg.ListTransactionsRequest) { r.StateFilters = []string{"Ongoing", "Dead", "nonsense"} })
	list("unknown-state", func(r *kmsg.ListTransactionsRequest) { r.StateFilters = []string{"ongoing"} })
	list("older-than-an-hour", func(r *kmsg.ListTransactionsRequest) { r.DurationFilterMillis = 3_600_000 })
	for i, pattern := range []string{"compat-txn-.*", "compat", "", "("} {
		list(fmt.Sprint("pattern-", i), func(r *kmsg.ListTransactionsRequest) { r.TransactionalIDPattern = &pattern })
	}
	s.ends("unknown-partition", func() kmsg.Request { return p.MarkerRequest(tp, 7) })
	s.ends("other-partition", func() kmsg.Request { return p.MarkerRequest(tp, 1) })
	forced := p.MarkerRequest(tp, 0)
	forced.Markers[0].Committed = true
	s.last("commit", forced)
	p.Commit()
	s.last("committed", describe)
}
