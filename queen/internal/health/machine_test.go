package health

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"
)

const tick = 250 * time.Millisecond

// broker is a machine in a simulated cluster. Its first fields are its faults.
type broker struct {
	noDatabase, isolated, frozen bool
	roundTrip                    time.Duration

	Facts
	machine Machine
	status  Status
	changes []string
}

type cluster struct {
	t            *testing.T
	began, now   time.Time
	b            []*broker
	neverReached bool
}

func newCluster(t *testing.T, size int) *cluster {
	c := &cluster{t: t, began: time.Unix(1000, 0), now: time.Unix(1000, 0)}
	for range size {
		c.b = append(c.b, &broker{roundTrip: time.Millisecond, Facts: Facts{Renewed: c.now}, status: Status{Report: Report{State: Serving}}})
	}
	return c
}

// run lets each broker send a heartbeat every second, and exchange reports every tick.
func (c *cluster) run(seconds int) {
	for range time.Duration(seconds) * time.Second / tick {
		c.now = c.now.Add(tick)
		reports := map[int32]Peer{}
		for i, b := range c.b {
			reports[int32(i)] = Peer{Reached: !c.neverReached}
			if !b.frozen && !b.isolated {
				reports[int32(i)] = Peer{Report: b.status.Report, Reached: true}
			}
		}
		for i, b := range c.b {
			if b.frozen {
				continue
			}
			b.Peers = maps.Clone(reports)
			delete(b.Peers, int32(i))
			for id := range b.Peers {
				if b.isolated {
					b.Peers[id] = Peer{Reached: !c.neverReached}
				}
			}
			c.step(b)
			if c.now.Nanosecond() == 0 {
				c.heartbeat(b)
			}
		}
	}
}

func (c *cluster) heartbeat(b *broker) {
	if !b.noDatabase {
		copy(b.RoundTrips[1:], b.RoundTrips[:])
		b.RoundTrips[0] = b.roundTrip
		c.step(b)
	}
	b.Failed = b.noDatabase || b.status.StayOut
	if !b.Failed {
		b.Renewed = c.now
	}
	c.step(b)
}

func (c *cluster) step(b *broker) {
	was := b.status
	b.status = b.machine.Step(c.now, &b.Facts)
	if s := b.status; s.State != was.State || s.Cause != was.Cause {
		b.changes = append(b.changes, strings.TrimSpace(fmt.Sprint(int(c.now.Sub(c.began).Seconds()), " ", s.State, " ", s.Cause)))
	}
}

// want takes each broker's changes of state, with their times in whole seconds.
func (c *cluster) want(changes ...string) {
	c.t.Helper()
	for i, b := range c.b {
		if got := strings.Join(b.changes, ", "); got != changes[i] {
			c.t.Errorf("broker %d:\n got %s\nwant %s", i, got, changes[i])
		}
	}
}

func TestABrokerThatAloneLosesTheDatabaseIsCutOff(t *testing.T) {
	for _, isolated := range []bool{false, true} {
		c := newCluster(t, 3)
		c.b[0].noDatabase, c.b[0].isolated = true, isolated
		c.run(20)
		if c.b[0].status.Outage {
			t.Error("it reports an outage of all brokers")
		}
		c.b[0].noDatabase = false
		c.run(5)
		c.want("1 unavailable heartbeat_failed, 5 cut_off heartbeat_failed, 21 serving", "", "")
	}
}

func TestAnOutageCutsOffOnlyABrokerThatDoesNotReturn(t *testing.T) {
	c := newCluster(t, 3)
	for _, b := range c.b {
		b.noDatabase = true
	}
	c.run(45)
	if !c.b[0].status.Outage {
		t.Error("no outage is reported")
	}
	c.b[0].noDatabase = false
	c.run(8)
	c.b[1].noDatabase = false
	c.run(8)
	const down = "1 unavailable heartbeat_failed, "
	c.want(down+"46 serving", down+"54 serving", down+"56 cut_off heartbeat_failed")
}

func TestBrokersThatNeverReachedEachOtherAreNotCutOff(t *testing.T) {
	c := newCluster(t, 2)
	c.neverReached = true
	for _, b := range c.b {
		b.noDatabase, b.isolated = true, true
	}
	c.run(60)
	c.want("1 unavailable heartbeat_failed", "1 unavailable heartbeat_failed")
}

func TestAPausedBrokerStaysOutForAMoment(t *testing.T) {
	for size, want := range map[int]string{1: "17 unavailable heartbeat_failed, 18 serving", 2: "17 cut_off process_paused, 19 serving"} {
		c := newCluster(t, size)
		for _, pause := range []int{3, 6} {
			c.run(4)
			c.b[0].frozen = true
			c.run(pause)
			c.b[0].frozen = false
		}
		c.run(5)
		c.want(want, "")
	}
}

func TestASuspendedHostCountsAsAPause(t *testing.T) {
	c := newCluster(t, 2)
	c.run(2)
	c.b[0].Woke = c.now.Add(tick)
	c.run(5)
	c.want("2 cut_off process_paused, 4 serving", "")
}

func TestOnlyABrokerThatIsSlowerThanTheOthersIsDegraded(t *testing.T) {
	c := newCluster(t, 2)
	slowFor := func(seconds int, brokers ...*broker) {
		for _, b := range brokers {
			b.roundTrip = 200 * time.Millisecond
		}
		c.run(seconds)
	}
	fastFor := func(seconds int) {
		c.b[0].roundTrip, c.b[1].roundTrip = time.Millisecond, time.Millisecond
		c.run(seconds)
	}
	slowFor(10, c.b...)
	fastFor(10)
	slowFor(4, c.b[0])
	fastFor(6)
	c.want("", "")
	for range 3 {
		slowFor(10, c.b[0])
		fastFor(10)
	}
	fastFor(30)
	c.want("35 degraded slow_database, 111 serving", "")
}

func TestAVerySlowBrokerDoesNotRejoin(t *testing.T) {
	c := newCluster(t, 2)
	c.b[0].noDatabase = true
	c.run(10)
	c.b[0].noDatabase, c.b[0].roundTrip = false, time.Second
	c.run(20)
	c.b[1].frozen = true // now it is the best there is
	c.run(5)
	c.want("1 unavailable heartbeat_failed, 5 cut_off heartbeat_failed, 11 cut_off slow_database, 30 cut_off heartbeat_failed, 31 serving", "")
}

func TestOneBrokerIsAlwaysLeftServing(t *testing.T) {
	c := newCluster(t, 2)
	c.b[0].Store, c.b[1].roundTrip = StoreFailing, 200*time.Millisecond
	c.run(60)
	c.want("0 degraded object_store_failing", "")
	c.b[1].Store, c.b[1].roundTrip = StoreFailing, time.Millisecond
	c.run(5)
	if c.b[0].status.State != Serving || c.b[1].status.State != Serving {
		t.Errorf("the store fails for both: %v and %v", c.b[0].changes, c.b[1].changes)
	}
}

func TestReportsKeepTheirEncoding(t *testing.T) {
	r := Report{Degraded, SlowDatabase, true, 0x0304 * time.Millisecond, 0x050607 * time.Microsecond}
	if n := r.Encode(); n != 0x02_01_01_0304_050607 || Decode(n) != r {
		t.Errorf("%#x, decoded as %+v", n, Decode(n))
	}
	if n := (Report{State: CutOff, HeartbeatAge: time.Hour, RoundTrip: time.Hour}).Encode(); n != 0x04_00_00_ffff_ffffff {
		t.Errorf("long times: %#x", n)
	}
}

func TestABrokerStaysCutOffWhileTheOthersRestart(t *testing.T) {
	c := newCluster(t, 2)
	c.b[0].noDatabase = true
	c.run(10)
	c.b[1].Stopping = true
	c.run(60)
	c.want("1 unavailable heartbeat_failed, 5 cut_off heartbeat_failed", "10 stopping")
}

func TestAnOutageThatOneBrokerDoesNotConfirmIsAssumedOnlyForAMinute(t *testing.T) {
	c := newCluster(t, 3)
	c.b[0].noDatabase, c.b[1].noDatabase, c.b[2].isolated = true, true, true
	for _, want := range []State{Unavailable, CutOff} {
		c.run(45)
		if got := c.b[0].status; got.Outage != (want == Unavailable) || got.State != want {
			t.Errorf("%+v", got)
		}
	}
}

func TestAPausedSoleBrokerIsCutOffOnlyIfAnotherHasStartedMeanwhile(t *testing.T) {
	c := newCluster(t, 1)
	b := c.b[0]
	c.run(2)
	b.Joined = c.now // before the pause
	for _, replaced := range []bool{false, true} {
		b.frozen = true
		c.run(6)
		b.frozen = false
		if replaced {
			b.Joined = c.now.Add(tick)
		}
		c.run(4)
	}
	c.want("8 unavailable heartbeat_failed, 9 serving, 18 cut_off heartbeat_failed, 20 serving")
}

// After the pause, the broker that has started can make itself known before a heartbeat finds its registration.
func TestAReplacedBrokerIsCutOffHoweverItLearnsOfTheOther(t *testing.T) {
	began := time.Unix(1000, 0)
	resumed := began.Add(6 * time.Second)
	introduction := func(f *Facts) {
		f.Peers = map[int32]Peer{-1: {Report: Report{State: Serving}, Reached: true, Dropped: true}}
	}
	membership := func(f *Facts) { f.Peers = map[int32]Peer{2: {}} } // read by a round that began before the pause
	registration := func(f *Facts) { f.Joined = resumed }
	for name, events := range map[string][]func(*Facts){
		"an introduction, then the registration": {introduction, registration},
		"the membership":                         {membership},
	} {
		var m Machine
		f := Facts{Renewed: began}
		m.Step(began, &f)
		s := m.Step(resumed, &f)
		for _, event := range events {
			event(&f)
			s = m.Step(resumed, &f)
		}
		if s.State != CutOff {
			t.Errorf("after %s: %+v", name, s)
		}
	}
}
