//go:build long

package deliverymodel_test

import "queenmq/queen/queentype"

// rates has the deliveries of a queue since it got its rates. Those are so slow that only their first jobs start in a sequence.
type rates struct {
	byGroup     map[*group]int
	byPartition map[groupPartition]int
}

type groupPartition struct {
	g *group
	p *partition
}

func (pr *progress) countStart() {
	if r := pr.q.rates; r != nil {
		r.byGroup[pr.g]++
		r.byPartition[groupPartition{pr.g, pr.p}]++
	}
}

func (pr *progress) leasedMessages() (n int) {
	for _, r := range pr.records {
		if r.lease != nil {
			n++
		}
	}
	return n
}

// leasedBy returns how many messages count against maxLeased.
func (q *queue) leasedBy(g *group) (n int) {
	for _, pr := range q.progressOf(g) {
		n += pr.leasedMessages()
	}
	return n
}

// limit returns a limit that keeps all messages of the partition from the group, or nothing.
func (pr *progress) limit() queentype.Limit {
	o, r := &pr.q.options, pr.q.rates
	usedUp := func(text string, started int) bool {
		rate, _ := queentype.ParseRate(text)
		return text != "" && started >= rate.Burst()
	}
	switch {
	case o.MaxLeased > 0 && pr.q.leasedBy(pr.g) >= o.MaxLeased:
		return queentype.LimitLeased
	case o.MaxLeasedPerPartition > 0 && pr.leasedMessages() >= o.MaxLeasedPerPartition:
		return queentype.LimitPartitionLeased
	case r != nil && usedUp(o.MaxRate, r.byGroup[pr.g]):
		return queentype.LimitRate
	case r != nil && usedUp(o.MaxRatePerPartition, r.byPartition[groupPartition{pr.g, pr.p}]):
		return queentype.LimitPartitionRate
	}
	return ""
}

// stopped reports whether a pause or a limit keeps all messages from the group.
func (pr *progress) stopped() bool { return pr.g.paused || pr.limit() != "" }

func (s *sequence) limitLeases() {
	if q := s.queues[s.queueName]; q != nil {
		s.setOptions(queentype.OptionsPatch{Merge: true, MaxLeased: new(pick(s, 0, 0, 1, 2, 2, 3, 5)), MaxLeasedPerPartition: new(pick(s, 0, 0, 1, 2, 3))})
		s.logf("  maxLeased %d, maxLeasedPerPartition %d", q.options.MaxLeased, q.options.MaxLeasedPerPartition)
	}
}

func (s *sequence) limitAndPop() {
	s.limitLeases()
	s.run((*sequence).push)
	s.run((*sequence).popAny)
	s.run((*sequence).popAny)
}

// popUnderRates sets rates for a few steps. They allow 1, 2 or 4 jobs at once.
func (s *sequence) popUnderRates() {
	name := s.queueName
	q := s.queues[name]
	if q == nil {
		return
	}
	draw := func() *string { return new(pick(s, "", "18/31d", "54/31d", "126/31d")) }
	s.setOptions(queentype.OptionsPatch{Merge: true, MaxRate: draw(), MaxRatePerPartition: draw()})
	s.logf("  maxRate %q, maxRatePerPartition %q", q.options.MaxRate, q.options.MaxRatePerPartition)
	q.rates = &rates{map[*group]int{}, map[groupPartition]int{}}
	for _, step := range []func(*sequence){(*sequence).push, (*sequence).popAny, (*sequence).ackAny, (*sequence).popAny, (*sequence).failNext, (*sequence).popAny} {
		s.run(step)
	}
	s.queueName, q.rates, s.ratesEnded = name, nil, true
	s.setOptions(queentype.OptionsPatch{Merge: true, MaxRate: new(""), MaxRatePerPartition: new("")})
	s.exec(`DELETE FROM start_rates`)
}
