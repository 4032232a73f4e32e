package health

import "time"

// State says how fit a broker is. Brokers exchange these numbers, so only add to them.
type State uint8

// The states. docs/failures.md describes what a broker does in each.
const (
	Unknown     State = iota // another broker that does not report its state
	Serving                  // it is fully fit
	Degraded                 // it works, but another broker would do better
	Unavailable              // it cannot commit, and nothing shows that the others can
	CutOff                   // the cluster has probably gone on without it
	Stopping                 // it is shutting down
)

var stateNames = map[State]string{Serving: "serving", Degraded: "degraded", Unavailable: "unavailable", CutOff: "cut_off", Stopping: "stopping"}

func (s State) String() string { return stateNames[s] }

// Cause is the reason for a state. Brokers exchange these numbers too.
type Cause uint8

// The causes.
const (
	NoCause Cause = iota
	SlowDatabase
	StoreFailing
	WrongStore
	HeartbeatFailed
	Paused
)

var causeNames = map[Cause]string{
	SlowDatabase: "slow_database", StoreFailing: "object_store_failing", WrongStore: "wrong_object_store",
	HeartbeatFailed: "heartbeat_failed", Paused: "process_paused",
}

func (c Cause) String() string { return causeNames[c] }

// Report is a broker's state, with the measurements by which other brokers compare themselves to it.
type Report struct {
	State        State
	Cause        Cause
	LacksStore   bool          // it cannot use the object store
	HeartbeatAge time.Duration // since Facts.Renewed, but at least Facts.CommitTime, so that slow commits always look overdue
	RoundTrip    time.Duration // the shortest of its recent queries; 0 if unknown
}

// Encode packs a report as: u8 state | u8 cause | u8 flags | u16 heartbeat age in ms | u24 round trip in µs.
// Longer times are capped.
func (r Report) Encode() uint64 {
	n := uint64(r.State)<<56 | uint64(r.Cause)<<48 |
		uint64(min(r.HeartbeatAge.Milliseconds(), 1<<16-1))<<24 | uint64(min(r.RoundTrip.Microseconds(), 1<<24-1))
	if r.LacksStore {
		n |= 1 << 40
	}
	return n
}

// Decode is the inverse of Encode.
func Decode(n uint64) Report {
	return Report{
		State: State(n >> 56), Cause: Cause(n >> 48), LacksStore: n&(1<<40) != 0,
		HeartbeatAge: time.Duration(uint16(n>>24)) * time.Millisecond, RoundTrip: time.Duration(n&(1<<24-1)) * time.Microsecond,
	}
}

// Peer is another broker. Its Report is zero unless it responds now.
type Peer struct {
	Report
	Reached bool // it has responded at some time, so its silence is no matter of configuration
	Dropped bool // it is not in the last known membership, but may join it while this broker cannot read the next one
}
