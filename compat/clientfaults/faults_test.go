//go:build clients

package clientfaults

import (
	"math"
	"syscall"
	"time"

	"queenmq/compat/chaos"
)

const (
	// detectionTime is enough for a cluster to notice a fault. A broker's heartbeat lasts 5 s, and a
	// session of an Apache Kafka node 9 s.
	detectionTime = 15 * time.Second
	// outageTime is longer than the request timeout of most clients, and than all retries of KafkaJS.
	outageTime = 45 * time.Second

	whileAway = "while the broker is away"
)

type fault struct {
	name      string
	queenOnly bool
	slow      bool // PostgreSQL is only slow, so even a producer with acks=0 must lose nothing
	late      bool // a further consumer of each client starts during the fault
	// mayGiveUp lists the clients whose consumer may use up its retries. On Apache Kafka, Sarama's
	// does when its coordinator goes away, and kafka-go's when a node freezes.
	mayGiveUp []string
	prepare   func(*scenario) // optional
	// inject causes the fault, calls scenario.hold and repairs the damage.
	inject func(*scenario)
}

func (f fault) String() string { return f.name }

var faults = []fault{
	{name: "none", inject: noFault},
	{name: "kill", inject: kill, mayGiveUp: []string{"sarama"}},
	{name: "freeze-kill", inject: freezeAndKill, mayGiveUp: []string{"sarama", "kafka-go"}},
	{name: "freeze-resume", inject: freezeAndResume, mayGiveUp: []string{"sarama", "kafka-go"}},
	{name: "postgres-refused", queenOnly: true, inject: refuseDatabase, mayGiveUp: []string{"sarama"}},
	{name: "postgres-silent", queenOnly: true, inject: silenceDatabase, mayGiveUp: []string{"sarama"}},
	{name: "postgres-alone", queenOnly: true, inject: refuseDatabaseToTheLastBroker, mayGiveUp: []string{"sarama"}},
	{name: "postgres-slow", queenOnly: true, inject: delayDatabase},
	stalls("stall-short", time.Second, 3*time.Second, 7*time.Second),
	stalls("stall-12", 12*time.Second),
	stalls("stall-25", 25*time.Second),
	slowSyncs("sync-1.5", 1500*time.Millisecond),
	slowSyncs("sync-2", 2*time.Second),
	{name: "cursors-locked", queenOnly: true, slow: true, late: true, inject: lockCursors},
	{name: "postgres-down", queenOnly: true, late: true, inject: stopDatabase},
	{name: "standby-away", queenOnly: true, prepare: (*scenario).addStandby, inject: stopStandby},
	{name: "standby-away-idle", queenOnly: true, prepare: (*scenario).addStandby, inject: stopStandbyWhileIdle},
	{name: "rolling-restart", inject: restartAll, mayGiveUp: []string{"sarama"}},
}

// victim returns the broker with the lowest id. It coordinates each group, and leads a partition of
// each stage.
func (s *scenario) victim() *node { return s.nodes[0] }

// hold lets a fault last for d. The first call makes the producers start on new partitions, and starts the late consumers.
func (s *scenario) hold(d time.Duration) {
	first := s.faultBegan.CompareAndSwap(nil, new(s.now()))
	if first {
		s.Logf("%.0f s: the fault began, at %s", s.now().Seconds(), time.Now().Format(time.TimeOnly))
		for _, l := range s.late {
			l.start(s)
		}
	}
	pause(s.Context(), d)
}

func noFault(s *scenario) {
	for _, p := range s.programs {
		p.rules.noErrors, p.rules.noCopies = true, period{to: math.MaxInt64}
	}
	s.hold(detectionTime)
}

func kill(s *scenario) {
	s.victim().stop(syscall.SIGKILL)
	s.hold(detectionTime)
	s.requireProgress(whileAway)
	s.victim().restart()
}

// freezeAndKill lets a producer continue at a new leader, while its first batches for the partition
// are still in flight to the frozen broker. It retries them after more than five newer batches.
func freezeAndKill(s *scenario) {
	s.victim().signal(syscall.SIGSTOP)
	s.hold(stageInterval + 15*sendInterval)
	s.victim().stop(syscall.SIGKILL)
	s.requireProgress(whileAway)
	s.victim().restart()
}

// freezeAndResume lets a broker read requests that their producers have long since retried elsewhere.
func freezeAndResume(s *scenario) {
	s.victim().signal(syscall.SIGSTOP)
	s.hold(outageTime)
	// These clients keep waiting for a frozen broker for minutes, also on Apache Kafka.
	s.requireProgress(whileAway, "kafkajs", "sarama", "kafka-go")
	s.victim().signal(syscall.SIGCONT)
	s.hold(detectionTime)
}

func refuseDatabase(s *scenario) {
	s.database.link.Refuse()
	s.hold(detectionTime)
	s.requireProgress(whileAway)
	s.database.link.Admit()
	s.hold(detectionTime)
}

// refuseDatabaseToTheLastBroker starts the other brokers again when the victim can no longer read their registrations.
func refuseDatabaseToTheLastBroker(s *scenario) {
	for _, n := range s.nodes[1:] {
		n.stop(syscall.SIGTERM)
	}
	s.requireProgress("at the last broker")
	s.database.link.Refuse()
	s.hold(detectionTime / 2)
	for _, n := range s.nodes[1:] {
		n.restart()
	}
	s.hold(detectionTime)
	s.requireProgress(whileAway)
	s.database.link.Admit()
	s.hold(detectionTime)
}

func silenceDatabase(s *scenario) {
	s.database.link.Swallow(chaos.There, chaos.Back)
	s.hold(detectionTime)
	s.requireProgress(whileAway)
	s.database.link.Resume()
	s.hold(detectionTime)
}

func delayDatabase(s *scenario) {
	s.database.slow.Store(true)
	s.hold(2 * detectionTime)
	s.requireProgress("while the broker is slow")
	s.database.slow.Store(false)
}

func stopDatabase(s *scenario) {
	s.database.primary.Stop(s, "fast")
	s.hold(outageTime)
	s.database.primary.Start(s)
}

// stopStandby allows copies only until the brokers can know that the standby is away. From then on
// they must refuse a batch before they append it, as Kafka does with too few in-sync replicas.
func stopStandby(s *scenario) {
	s.database.standby.Stop(s, "fast")
	s.hold(detectionTime)
	known := s.now()
	s.idle.Store(false)
	s.hold(outageTime)
	for _, p := range s.programs {
		p.rules.noCopies = period{from: known, to: s.now()}
	}
	s.database.standby.Start(s)
}

// stopStandbyWhileIdle lets the producers send only once the standby has been away for a while.
// Otherwise most of them spend the outage retrying an earlier batch, which may have copies.
// The consumers finish too: a commit in flight would outlast kafka-go's timeout, and it cannot rejoin during the outage.
func stopStandbyWhileIdle(s *scenario) {
	s.idle.Store(true)
	s.await((*program).flushed)
	s.awaitCommits()
	stopStandby(s)
}

func restartAll(s *scenario) {
	s.hold(sendInterval)
	for _, n := range s.nodes {
		n.stop(syscall.SIGTERM)
		s.hold(detectionTime / 2)
		n.restart()
		s.hold(detectionTime / 2)
	}
}
