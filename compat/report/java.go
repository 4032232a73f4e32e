package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	// javaRound is the default of auto.commit.interval.ms, so a round has one commit of each group.
	javaRound = 5 * time.Second
	// javaLeadIn precedes each round. A consumer commits as soon as it resumes, so this also keeps
	// the commits away from the round's ends.
	javaLeadIn = 1500 * time.Millisecond

	steadyTopics, steadyPartitions = 20, 6
)

// javaKind is a Kind of Loads.java.
type javaKind string

const (
	javaIdle   javaKind = "IDLE"
	javaSteady javaKind = "STEADY"
	javaSingle javaKind = "SINGLE"
	javaBulk   javaKind = "BULK"
)

// javaLoad is a load of Apache Kafka's Java clients.
type javaLoad struct {
	name               string
	kind               javaKind
	topics, partitions int
	brokers            int           // 0 means 1
	roundTrip          time.Duration // added to PostgreSQL's
	producerConfig     string        // for all sides, as producer.NAME=VALUE
}

func (load javaLoad) paced() bool { return load.kind == javaIdle || load.kind == javaSteady }

func javaLoads() []javaLoad {
	// The load with many topics comes last, because Kafka removes its files a minute later.
	return []javaLoad{
		{name: "One record at a time", kind: javaSingle, topics: 1, partitions: 1},
		{name: "Bulk, 1 partition, PostgreSQL nearby", kind: javaBulk, topics: 1, partitions: 1},
		{name: "Bulk, 12 partitions", kind: javaBulk, topics: 1, partitions: 12},
		{name: "Steady, one broker", kind: javaSteady, topics: steadyTopics, partitions: steadyPartitions},
		{name: "Idle, three brokers", kind: javaIdle, topics: 400, partitions: 6, brokers: 3},
	}
}

func distantJavaLoads() []javaLoad {
	bulk := func(name string, roundTrip time.Duration, config string) javaLoad {
		return javaLoad{name: name, kind: javaBulk, topics: 1, partitions: 1, roundTrip: roundTrip, producerConfig: config}
	}
	return []javaLoad{
		bulk("PostgreSQL 2 ms away", 2*time.Millisecond, ""),
		bulk("PostgreSQL 2 ms away, `batch.size=262144`", 2*time.Millisecond, "producer.batch.size=262144"),
	}
}

// javaMeasure is a figure of a round.
type javaMeasure int

const (
	javaRate javaMeasure = iota
	javaP50
	javaP99
	javaWAL
	javaDatabaseCPU
	javaBrokerCPU
	javaMeasures
)

// javaSample has 0 for a measure that a load or side does not have.
type javaSample [javaMeasures]float64

// javaSide is one of the servers that take turns under a load.
type javaSide struct {
	name        string
	binary      string // empty for Kafka
	topicConfig string

	ownServer
	id     string
	rounds []javaSample
}

// javaClients measures the selected loads, with one JVM for all sides.
func javaClients(loads []javaLoad) func(context.Context, *lab) ([]figure, error) {
	return func(ctx context.Context, l *lab) ([]figure, error) { return l.javaFigures(ctx, loads) }
}

func (l *lab) javaFigures(ctx context.Context, loads []javaLoad) (figures []figure, err error) {
	loads = slices.DeleteFunc(loads, func(load javaLoad) bool { return !l.rows.MatchString(load.name) })
	if len(loads) == 0 {
		return nil, nil
	}
	stop := l.scope()
	defer func() { err = errors.Join(err, stop()) }()
	clients, err := l.startJVM(ctx)
	if err != nil {
		return nil, err
	}
	for _, load := range loads {
		sides := []*javaSide{{name: "Queen", binary: l.queen}, {name: kafkaPeer.name}}
		if l.base != "" {
			sides[1] = &javaSide{name: "The base", binary: l.base}
		} else if load.kind == javaBulk {
			sides = slices.Insert(sides, 1, &javaSide{name: syncingPeer.name, topicConfig: "flush.messages=1"})
		}
		if err := l.compareJava(ctx, clients, load, sides); err != nil {
			return figures, fmt.Errorf("%s: %w", load.name, err)
		}
		figures = append(figures, load.figures(sides[0], sides[1:])...)
	}
	return figures, nil
}

// compareJava starts the sides, fills in their rounds and stops them.
func (l *lab) compareJava(ctx context.Context, clients *jvm, load javaLoad, sides []*javaSide) (err error) {
	stop := l.scope()
	defer func() { err = errors.Join(err, stop()) }()
	for _, s := range sides {
		if err := s.start(ctx, l, load); err != nil {
			return err
		}
		if _, err := clients.call("open", s.id, s.kafka, load.kind, load.topics, load.partitions, s.topicConfig, load.producerConfig); err != nil {
			return err
		}
		l.onClose(func() error {
			_, err := clients.call("close", s.id)
			return err
		})
	}
	order := slices.Clone(sides)
	// After the creation of many topics, the long warm-up also lets autovacuum finish. All sides get
	// the same, because the records of a warm-up cause background work later.
	warmUp := time.Second
	if kind := fmt.Sprint(load.kind, load.topics); !l.warm[kind] {
		warmUp, l.warm[kind] = max(l.warmUp, warmUp), true
	}
	for _, s := range order {
		if _, err := s.round(ctx, clients, load, warmUp); err != nil {
			return err
		}
	}
	for range l.rounds {
		for _, s := range order {
			sample, err := s.round(ctx, clients, load, l.round(javaRound))
			if err != nil {
				return err
			}
			slog.Info("measured", "load", load.name, "side", s.name, "figures", fmt.Sprintf("%.3f", sample))
			s.rounds = append(s.rounds, sample)
		}
		slices.Reverse(order)
	}
	return nil
}

// start runs a side's servers.
func (s *javaSide) start(ctx context.Context, l *lab, load javaLoad) (err error) {
	s.id = l.name()
	if s.binary == "" {
		s.target, err = l.startKafka(ctx)
		s.pids = childrenRunning("kafka.Kafka")
		return err
	}
	s.ownServer, err = l.startOwnServer(ctx, s.binary, load.brokers, load.roundTrip)
	return err
}

// round resumes the side's clients, measures them and stops them again.
func (s *javaSide) round(ctx context.Context, clients *jvm, load javaLoad, duration time.Duration) (sample javaSample, err error) {
	syscall.Sync()
	if _, err := clients.call("start", s.id); err != nil {
		return sample, err
	}
	time.Sleep(javaLeadIn)
	sample, err = s.measure(ctx, clients, duration)
	if !load.paced() {
		sample[javaDatabaseCPU] *= 1e6 / sample[javaRate]
		sample[javaBrokerCPU] *= 1e6 / sample[javaRate]
	}
	if err == nil {
		_, err = clients.call("stop", s.id)
	}
	// The other loads write too little to cause a checkpoint, and the full-page writes after one
	// would inflate their WAL.
	if err == nil && load.kind == javaBulk && s.db != nil {
		_, err = s.db.Exec(ctx, "CHECKPOINT")
	}
	return sample, err
}

func (s *javaSide) measure(ctx context.Context, clients *jvm, duration time.Duration) (sample javaSample, err error) {
	before, err := s.counters(ctx)
	if err != nil {
		return sample, err
	}
	began := time.Now()
	result, err := clients.call("measure", s.id, duration.Milliseconds())
	if err != nil {
		return sample, err
	}
	after, err := s.counters(ctx)
	if err != nil {
		return sample, err
	}
	for m := range sample {
		sample[m] = (after[m] - before[m]) / time.Since(began).Seconds()
	}
	_, err = fmt.Sscan(result, &sample[javaRate], &sample[javaP50], &sample[javaP99])
	return sample, err
}

// counters returns the KB of WAL and the seconds of CPU time so far.
func (s *javaSide) counters(ctx context.Context) (total javaSample, err error) {
	c, err := s.cost(ctx)
	total[javaBrokerCPU], total[javaDatabaseCPU], total[javaWAL] = c.brokerSeconds, c.databaseSeconds, c.walBytes/1000
	return total, err
}

var javaColumns = []string{"Rate", "p50", "p99", "WAL", "PostgreSQL's CPU", "Brokers' CPU"}

// figures returns a line for Queen, and a line for each peer with Queen's ratios to it.
func (load javaLoad) figures(queen *javaSide, peers []*javaSide) []figure {
	figures := []figure{{"**" + load.name + "**", load.cells(queen, queen)}}
	for _, p := range peers {
		figures = append(figures, figure{p.name, load.cells(p, queen)})
	}
	return figures
}

func (load javaLoad) cells(s, queen *javaSide) string {
	cells := make([]string, javaMeasures)
	for m := range javaMeasures {
		var values, ratios []float64
		for i, sample := range s.rounds {
			values, ratios = append(values, sample[m]), append(ratios, queen.rounds[i][m]/sample[m])
		}
		if slices.Max(values) == 0 {
			continue
		}
		cells[m] = load.format(m, median(values))
		if s == queen {
			continue
		}
		digits := 2
		if median(ratios) < 0.05 {
			digits = 3
		}
		cells[m] += fmt.Sprintf(": %.*f (%.*f–%.*f)", digits, median(ratios), digits, slices.Min(ratios), digits, slices.Max(ratios))
	}
	return strings.Join(cells, " | ")
}

func (load javaLoad) format(m javaMeasure, value float64) string {
	text := rounded(value)
	if value < 10 {
		text = fmt.Sprintf("%.2g", value)
	}
	cpu := " µs"
	if load.paced() {
		cpu = " cores"
	}
	return text + [javaMeasures]string{"/s", " ms", " ms", " KB/s", cpu, cpu}[m]
}
