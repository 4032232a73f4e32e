package health

import (
	"slices"
	"time"
)

const (
	// DroppedAfter is the age of a heartbeat at which the cluster drops its broker.
	DroppedAfter = 5 * time.Second
	// lateAfter is the age at which a heartbeat is overdue. It leaves time to learn that the heartbeats of the
	// others are overdue too, before DroppedAfter.
	lateAfter = 2 * time.Second
	// SlowCommit is the commit time from which a heartbeat is no longer fresh when it becomes visible.
	SlowCommit = 500 * time.Millisecond
	// ReconnectGrace is how much longer than the others a broker may take to reconnect after an outage.
	ReconnectGrace = 10 * time.Second
	// unconfirmedOutageMax limits an outage while a broker is silent, because that one may still commit.
	unconfirmedOutageMax = time.Minute
	// cutOffMin lets a resumed process accept and refuse the connections that arrived while it was paused.
	cutOffMin = time.Second

	// RoundTrips is the number of recent queries that count. All must be slow, so that a stall is not taken for distance.
	RoundTrips = 5
	// A broker is slow if its round trip exceeds slowFactor times that of another, plus slowMargin.
	slowFactor = 4
	slowMargin = 50 * time.Millisecond
	// rejoinRoundTripMax is the longest round trip with which a broker reliably keeps its heartbeat fresh.
	rejoinRoundTripMax = 250 * time.Millisecond
	// degradedMin is how long a broker stays degraded after the cause has ended, so that work does not move back and forth.
	degradedMin = 30 * time.Second
)

// Facts are a broker's observations.
type Facts struct {
	Renewed    time.Time                 // when it began the last heartbeat that committed and read the membership
	CommitTime time.Duration             // of that heartbeat
	Joined     time.Time                 // when it began the last heartbeat that found a new or returning broker
	Failed     bool                      // its latest heartbeat failed
	Woke       time.Time                 // when it last found that its host had been suspended
	RoundTrips [RoundTrips]time.Duration // of its recent queries, the newest first
	Store      Cause                     // StoreFailing, WrongStore or NoCause
	Starting   bool                      // it accepts no request yet, and its steps may be far apart
	Stopping   bool
	Resigned   bool           // it has left the cluster, and sends no more heartbeats
	Peers      map[int32]Peer // by broker id; a dropped broker has a negative key
}

// Status is the result of a step.
type Status struct {
	Report
	Outage  bool // no broker can commit, or none could until a moment ago
	Slow    bool // its commits take so long that other calls may time out behind them
	StayOut bool // it must send no heartbeat, so that the cluster does not take it back yet
}

// Machine holds what the state depends on beyond the current facts. The zero value is ready to use.
type Machine struct {
	stepped  time.Time
	outageAt time.Time // when the heartbeats of all brokers were last overdue
	sole     bool      // it has been the only member at some time since its heartbeat was last valid, and was not cut off afterwards
	cutOff   episode   // at is its beginning
	degraded episode   // at is the last time that its cause held
}

// episode is a period in one state. The zero value means none.
type episode struct {
	cause Cause
	at    time.Time
}

// Step returns the status at now. Call it several times a second, and both before and after a fact changes.
// A long gap between two calls means that the process was paused.
func (m *Machine) Step(now time.Time, f *Facts) Status {
	age := now.Sub(f.Renewed)
	s := Status{Report: Report{
		State: Serving, LacksStore: f.Store != NoCause, HeartbeatAge: max(age, f.CommitTime), RoundTrip: slices.Min(f.RoundTrips[:]),
	}}
	if !f.Starting {
		m.stepCutOff(now, f)
	}
	m.stepDegraded(now, f, s.Report)
	m.stepped = now
	s.Outage, s.Slow = m.inOutage(now, f), age >= lateAfter || f.CommitTime >= SlowCommit

	switch {
	case m.cutOff.cause != NoCause:
		s.State, s.Cause = CutOff, m.cutOff.cause
		tooSlow := f.RoundTrips[0] > rejoinRoundTripMax && f.anyPeer(func(p Peer) bool { return p.State == Serving && p.muchFaster(f.RoundTrips[0]) })
		if tooSlow {
			s.Cause = SlowDatabase
		}
		s.StayOut = tooSlow || now.Sub(m.cutOff.at) < cutOffMin
	case f.Stopping:
		s.State = Stopping
	case f.Failed || age >= DroppedAfter:
		s.State, s.Cause = Unavailable, HeartbeatFailed
	case f.Store == WrongStore:
		s.State, s.Cause = Degraded, WrongStore
	case m.degraded.cause != NoCause:
		s.State, s.Cause = Degraded, m.degraded.cause
	}
	return s
}

func (m *Machine) stepCutOff(now time.Time, f *Facts) {
	age := now.Sub(f.Renewed)
	paused := !m.stepped.IsZero() && (now.Sub(m.stepped) >= DroppedAfter || f.Woke.After(m.stepped))
	expired := age >= DroppedAfter || f.Woke.After(f.Renewed)
	otherMember := f.anyPeer(func(p Peer) bool { return !p.Dropped })
	switch {
	case f.Resigned:
	case paused && !f.alone():
		m.cutOff = episode{Paused, now}
	case m.cutOff.cause != NoCause:
		earliest := m.cutOff.at.Add(cutOffMin)
		rejoined := !f.Renewed.Before(earliest)
		if rejoined || !now.Before(earliest) && f.othersOverdue(age, DroppedAfter) {
			m.cutOff = episode{}
		}
	case m.sole && expired && (f.Joined.After(f.Renewed) || otherMember):
		// A sole broker learns only from PostgreSQL that another one has taken its place.
		m.cutOff = episode{HeartbeatFailed, now}
	case age >= DroppedAfter && !m.inOutage(now, f) && f.anyPeer(func(p Peer) bool { return p.Reached }):
		// Either another broker commits, or this one has lost them along with the database.
		m.cutOff = episode{HeartbeatFailed, now}
	}
	switch {
	case m.cutOff.cause != NoCause:
		m.sole = false
	case !expired || f.alone():
		m.sole = !otherMember
	}
	if age >= lateAfter && (f.alone() || f.othersOverdue(age, lateAfter)) {
		m.outageAt = now
	}
}

func (m *Machine) inOutage(now time.Time, f *Facts) bool {
	return m.outageAt.After(f.Renewed) && now.Sub(m.outageAt) < ReconnectGrace
}

// stepDegraded ranks a lack of the object store below slowness, so that one broker is always left serving.
func (m *Machine) stepDegraded(now time.Time, f *Facts, own Report) {
	roundTrip := own.RoundTrip
	if m.degraded.cause == SlowDatabase {
		roundTrip *= 2 // a broker near the limit stays degraded
	}
	switch {
	case own.LacksStore && f.anyPeer(func(p Peer) bool { return p.works() && !p.LacksStore }):
		m.degraded = episode{StoreFailing, now}
	case f.anyPeer(func(p Peer) bool { return p.works() && (own.LacksStore || !p.LacksStore) && p.muchFaster(roundTrip) }):
		m.degraded = episode{SlowDatabase, now}
	case now.Sub(m.degraded.at) >= degradedMin || !f.anyPeer(func(p Peer) bool { return p.State == Serving && !p.LacksStore }):
		m.degraded = episode{}
	}
}

func (p Peer) works() bool { return p.State == Serving || p.State == Degraded }

func (p Peer) muchFaster(than time.Duration) bool {
	return p.RoundTrip > 0 && than > slowFactor*p.RoundTrip+slowMargin
}

// othersOverdue reports whether there is evidence that no other broker commits either. ownAge is the age of this
// broker's heartbeat, and limit the age from which another one counts as overdue.
func (f *Facts) othersOverdue(ownAge, limit time.Duration) bool {
	responds := func(p Peer) bool { return p.State != Unknown }
	mayCommit := func(p Peer) bool {
		if !responds(p) {
			return ownAge >= unconfirmedOutageMax
		}
		commitsSlowly := p.HeartbeatAge < ReconnectGrace && ownAge-p.HeartbeatAge > ReconnectGrace
		return p.HeartbeatAge < limit || commitsSlowly
	}
	return f.anyPeer(responds) && !f.anyPeer(mayCommit)
}

func (f *Facts) alone() bool { return !f.anyPeer(func(Peer) bool { return true }) }

// anyPeer ignores the brokers that are stopping or have stopped, and those that were dropped and are silent.
func (f *Facts) anyPeer(match func(Peer) bool) bool {
	for _, p := range f.Peers {
		if gone := p.State == Stopping || p.Dropped && p.State == Unknown; !gone && match(p) {
			return true
		}
	}
	return false
}
