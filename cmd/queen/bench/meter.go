package bench

import (
	"context"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Latencies are kept in microseconds, from one to this.
const latencyMax = 2 * time.Minute

// Meter counts the responses inside the measured parts of a round. Each client
// has a shard of its own.
type Meter struct {
	mu       sync.Mutex
	from, to time.Time
	before   time.Duration // of the parts that are over
	shards   []*Shard
}

// Shard is one client's part of a meter.
type Shard struct {
	mu       sync.Mutex // the progress line reads while a client counts
	from, to time.Time
	records  int64
	bytes    int64
	latency  *hdrhistogram.Histogram
	late     *hdrhistogram.Histogram // nil until something was Sent
}

// NewMeter makes a meter for one round of up to clients clients.
func NewMeter(clients int) *Meter {
	m := &Meter{shards: make([]*Shard, clients)}
	for i := range m.shards {
		m.shards[i] = &Shard{latency: newHistogram()}
	}
	return m
}

// Measure says when counting begins and ends; before it nothing counts. Said again, it
// begins another part of the round, and what was counted stays.
func (m *Meter) Measure(from, to time.Time) {
	m.mu.Lock()
	m.before += m.to.Sub(m.from)
	m.from, m.to = from, to
	m.mu.Unlock()
	for _, s := range m.shards {
		s.mu.Lock()
		s.from, s.to = from, to
		s.mu.Unlock()
	}
}

// Begin has a round that starts then counted behind its warm-up, and returns its end.
func (m *Meter) Begin(start time.Time, t Times) (to time.Time) {
	from := start.Add(t.WarmUp)
	to = from.Add(t.Duration)
	m.Measure(from, to)
	return to
}

// endEarly shortens the measured time of a load that has run out of work.
func (m *Meter) endEarly(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if now.Before(m.to) {
		m.to = now
	}
}

// Shard is the part of one client.
func (m *Meter) Shard(client int) *Shard { return m.shards[client] }

// Answered counts records that were requested and completed at the given times.
func (s *Shard) Answered(asked, completed time.Time, records, bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if completed.Before(s.from) || !completed.Before(s.to) {
		return
	}
	s.records += int64(records)
	s.bytes += int64(bytes)
	if !asked.IsZero() {
		record(s.latency, completed.Sub(asked))
	}
}

// Arrived counts a record by the time it was due, in the measured time or not,
// whenever it came: a late one that did not count would not be missed.
func (s *Shard) Arrived(due, at time.Time, bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if due.Before(s.from) || !due.Before(s.to) {
		return
	}
	s.records++
	s.bytes += int64(bytes)
	record(s.latency, at.Sub(due))
}

// Sent notes how late the load itself sent a record that was due.
func (s *Shard) Sent(due, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if due.Before(s.from) || !due.Before(s.to) {
		return
	}
	if s.late == nil {
		s.late = newHistogram()
	}
	record(s.late, at.Sub(due))
}

func newHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(1, latencyMax.Microseconds(), 3)
}

func record(h *hdrhistogram.Histogram, d time.Duration) {
	_ = h.RecordValue(min(max(d, time.Microsecond), latencyMax).Microseconds()) // within its limits
}

// Latency is the distribution of a round, in milliseconds.
type Latency struct {
	P50  float64 `json:"p50"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p99.9"`
	Max  float64 `json:"max"`
}

// Round is what one side did in one round.
type Round struct {
	Seconds          float64  `json:"seconds"`
	Records          int64    `json:"records"`
	Bytes            int64    `json:"bytes"`
	RecordsPerSecond float64  `json:"recordsPerSecond"`
	BytesPerSecond   float64  `json:"bytesPerSecond"`
	LatencyMS        *Latency `json:"latencyMs,omitempty"`
	// SentLateMS is how late an open load sent what was due; it is part of LatencyMS.
	SentLateMS *Latency `json:"sentLateMs,omitempty"`
	// ClientCores is how much of the machine the load itself used.
	ClientCores float64 `json:"clientCores"`
}

// Done is how much of this part's measured time is over, from 0 to 1.
func (m *Meter) Done(now time.Time) float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.from.Before(m.to) {
		return 0
	}
	return min(max(now.Sub(m.from).Seconds()/m.to.Sub(m.from).Seconds(), 0), 1)
}

// Read sums up what was counted up to now.
func (m *Meter) Read(now time.Time) Round {
	m.mu.Lock()
	from, to, before := m.from, m.to, m.before
	m.mu.Unlock()
	var r Round
	all, late := newHistogram(), newHistogram()
	for _, s := range m.shards {
		s.mu.Lock()
		r.Records += s.records
		r.Bytes += s.bytes
		all.Merge(s.latency)
		if s.late != nil {
			late.Merge(s.late)
		}
		s.mu.Unlock()
	}
	if now.Before(to) {
		to = now
	}
	r.Seconds = (before + max(to.Sub(from), 0)).Seconds()
	if r.Seconds > 0 {
		r.RecordsPerSecond = float64(r.Records) / r.Seconds
		r.BytesPerSecond = float64(r.Bytes) / r.Seconds
	}
	r.LatencyMS, r.SentLateMS = latencyOf(all), latencyOf(late)
	return r
}

// latencyOf is nil where nothing was recorded.
func latencyOf(h *hdrhistogram.Histogram) *Latency {
	if h.TotalCount() == 0 {
		return nil
	}
	ms := func(q float64) float64 { return float64(h.ValueAtQuantile(q)) / 1000 }
	return &Latency{P50: ms(50), P99: ms(99), P999: ms(99.9), Max: float64(h.Max()) / 1000}
}

// An id holds the client in the bits above this, and its running number below.
const clientShift = 40

func idOf(client int, n uint64) uint64 { return uint64(client)<<clientShift | n }

// seen remembers which of the acknowledged ids were read back: a bit each.
type seen struct {
	next []uint64   // per client: the number after its last
	bits [][]uint64 // per client
}

func newSeen(next []uint64) *seen {
	s := &seen{next: next, bits: make([][]uint64, len(next))}
	for i, n := range next {
		s.bits[i] = make([]uint64, (n+63)/64)
	}
	return s
}

// count adds one value that was read back, or the reason it is none.
func (s *seen) count(v *Verified, id uint64, err error) {
	v.Read++
	client, n := id>>clientShift, id&(1<<clientShift-1)
	if err != nil || client >= uint64(len(s.next)) || n >= s.next[client] {
		v.Damaged++
		return
	}
	word, bit := n/64, uint64(1)<<(n%64)
	if s.bits[client][word]&bit != 0 {
		v.Repeated++
		return
	}
	s.bits[client][word] |= bit
}

// finish counts what was acknowledged and never read back.
func (s *seen) finish(v *Verified) {
	for client, next := range s.next {
		v.Acknowledged += int64(next)
		for n := range next {
			if s.bits[client][n/64]&(1<<(n%64)) == 0 {
				v.Missing++
			}
		}
	}
}

// schedule says when each record of a round is due, whatever became of those
// before it: what makes the load open. The clients take turns.
type schedule struct {
	start    time.Time
	interval time.Duration // between two records of all clients together
	clients  int
}

// at is when a client's nth record of the round is due.
func (s schedule) at(client int, n uint64) time.Time {
	return s.start.Add(s.interval * time.Duration(n*uint64(s.clients)+uint64(client)))
}

// pace calls send for each record of a client that is due before the end, in
// order and leaving none out. A send that takes long makes those after it late;
// they go out as fast as send takes them, and keep the time they were due.
func (s schedule) pace(ctx context.Context, client int, end time.Time, sleep func(time.Duration), send func(due time.Time) bool) {
	for n := uint64(0); ; n++ {
		due := s.at(client, n)
		if !due.Before(end) {
			return
		}
		for wait := time.Until(due); wait > 0; wait = time.Until(due) {
			if ctx.Err() != nil {
				return
			}
			sleep(min(wait, sleepMax))
		}
		if !send(due) {
			return
		}
	}
}

// sleepMax limits how long a pace takes to notice that it was told to stop.
const sleepMax = 100 * time.Millisecond
