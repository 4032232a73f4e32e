package schedule

import (
	"testing"
	"time"
)

// actions returns a pop's steps up to its next wait, attempt or response. Its scans complete at once.
func (f *fixture) actions(p *Pop[partition], facts Facts) (actions []Action) {
	for {
		action := p.Next(facts, f.now()).Action
		actions = append(actions, action)
		switch action {
		case Scan:
			p.Scanned()
		case SendAck:
			facts.AckPending = false
		case Subscribe:
		case Lease, Check, Wait, Respond:
			return actions
		}
	}
}

func TestStepsOfAPopThatFindsNothing(t *testing.T) {
	f := newFixture(t, Selection{})
	f.want("without a wait", f.actions(f.pop(1, 0), Facts{Fresh: true, AckPending: true}), []Action{SendAck, Scan, Subscribe, Respond})
	f.want("with an old scan", f.actions(f.pop(1, time.Hour), Facts{}), []Action{Scan, Wait})
	p := f.NewPop(Request{Arrived: f.now(), Wait: time.Hour, SubscribeFirst: true})
	f.want("for new messages", f.actions(p, Facts{Fresh: true}), []Action{Subscribe, Wait})
	p.WaitEnded(false)
	f.want("after its wait", f.actions(p, Facts{}), []Action{Subscribe, Respond})
}

func TestWakeUpPassesToAPopThatWillUseIt(t *testing.T) {
	f := newFixture(t, Selection{})
	pops := []*Pop[partition]{f.pop(1, time.Hour), f.pop(1, time.Hour), f.pop(1, time.Hour), f.pop(1, time.Hour)}
	for _, p := range pops {
		f.actions(p, Facts{})
	}
	wantWoken := func(when string, p *Pop[partition]) {
		t.Helper()
		if woken := f.scheduler.TakeWoken(); len(woken) != 1 || woken[0] != p {
			t.Fatalf("%s: %d pops are woken, want the first that is parked", when, len(woken))
		}
	}
	f.write(1)
	wantWoken("after a write", pops[0])
	pops[0].WaitEnded(false)
	wantWoken("after a timeout", pops[1])
	pops[1].Leave(true, f.now())
	wantWoken("after a cancellation", pops[2])
	pops[2].WaitEnded(true)
	pops[2].Next(Facts{}, f.now()).Attempt.End(f.now())
	wantWoken("after a failed claim", pops[3])
}

func TestPopTakesThePartitionThatItsAckFreesLast(t *testing.T) {
	f, facts := newFixture(t, Selection{}), Facts{AckPending: true, AckFrees: 1}
	f.write(1, 2)
	f.lease(1)
	f.want("beside another", f.pop(1, 0).Next(facts, f.now()).Attempt.Partitions, "[2]")
	f.want("alone", f.pop(1, 0).Next(facts, f.now()).Attempt.Partitions, "[1]")
}

func TestUnreadablePartitionHidesNoMessages(t *testing.T) {
	f := newFixture(t, Selection{})
	fail := func(p *Pop[partition], loading bool) {
		t.Helper()
		p.Scanned()
		p.subscribed = true
		a := p.Next(Facts{}, f.now()).Attempt
		f.want("the partition to try", a.Partitions, "[1]")
		a.Unreadable(1, loading, f.now())
		a.End(f.now())
	}
	f.write(1)
	first := f.pop(1, time.Hour)
	fail(first, false)
	f.pass(Backoff)
	f.want("the pop does not wait, or try it again", f.actions(first, Facts{}), []Action{Respond})
	f.want("a long poll waits for the backoff", f.actions(f.pop(1, time.Hour), Facts{Fresh: true}), []Action{Wait})

	second := f.pop(1, 0)
	fail(second, true)
	f.want("a download extends the wait", f.actions(second, Facts{}), []Action{Wait})
	f.pass(second.request.LoadWait)
	second.WaitEnded(false)
	fail(second, false)
	second.Leave(true, f.now())
	f.wantOrder("after a failed pop", 1)
}

func TestFinishedPartitionsCostFewAttempts(t *testing.T) {
	f := newFixture(t, Selection{})
	f.find(1, ReadyMax)
	p, attempts := f.pop(1, 0), 0
	for step := p.Next(Facts{}, f.now()); step.Action == Check || step.Attempt.Partitions[0] != ReadyMax; step = p.Next(Facts{}, f.now()) {
		for _, finished := range step.Attempt.Partitions {
			if finished != ReadyMax {
				step.Attempt.Drained(finished)
			}
		}
		step.Attempt.End(f.now())
		attempts++
	}
	if attempts > 20 {
		t.Errorf("%d attempts for %d finished partitions", attempts, ReadyMax-1)
	}
}

func TestPopLeavesALongScanToTheNext(t *testing.T) {
	for _, wait := range []time.Duration{0, 10 * ScanWait} {
		f, paging := newFixture(t, Selection{}), Facts{Paging: true}
		p := f.pop(1, wait)
		f.pass(max(wait, ScanWait) - time.Millisecond)
		f.want("within its time", p.Next(paging, f.now()).Action, Scan)
		f.pass(time.Millisecond)
		f.want("its time is up", p.Next(paging, f.now()).Action, Subscribe)
		f.want("then", p.Next(paging, f.now()).Action, Respond)

		late := f.pop(1, wait)
		f.pass(time.Hour)
		f.want("a pop that has read no page", late.Next(paging, f.now()).Action, Scan)
		f.want("a scan that is about to begin", late.Next(Facts{}, f.now()).Action, Scan)
	}
}
