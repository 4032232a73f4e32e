//go:build long

package store_test

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/store"
)

// appendModel draws segments that are mostly regular, and wrong in one respect otherwise.
type appendModel struct {
	*twins
	ids       int64
	next      map[int64]int64    // by partition
	producers map[int64]int32    // the epoch, by producer id
	sequences map[[3]int64]int32 // the next one, by partition, producer and epoch
	sent      [][]store.Segment
	source    string // the queue's dedup source
	wide      bool   // its ids are unique in all partitions
}

// Producers from firstTxnProducer on have a transactional id.
const firstTxnProducer = 3

func txnID(producer int64) string { return fmt.Sprint("t", producer) }

func newAppendModel(t *testing.T, source string) *appendModel {
	const newest = ` x WHERE x.partition_id = p.id ORDER BY end_offset DESC LIMIT 2) x ORDER BY 1, 2`
	m := &appendModel{
		twins: newTwins(t, 3, `SELECT x.* FROM log_partitions p, LATERAL (SELECT * FROM log_segments`+newest,
			`SELECT to_jsonb(r) - 'xact' AS entry, xact IS NULL FROM (SELECT x.* FROM log_partitions p, LATERAL (SELECT * FROM log_txns`+newest+`) r`,
			`SELECT * FROM producers ORDER BY 1, 2`, `SELECT * FROM transaction_partitions ORDER BY 1, 2, 3`,
			`SELECT * FROM transaction_waits ORDER BY 1, 2, 3`, `SELECT * FROM dedup_index ORDER BY 1, 2`),
		next: map[int64]int64{}, producers: map[int64]int32{}, sequences: map[[3]int64]int32{}, source: source,
	}
	m.exec(`UPDATE queues SET dedup_window_seconds = 3600, dedup_source = $1`, source)
	m.exec(`INSERT INTO transactional_ids (id, producer_id, timeout_ms) VALUES ('t3', 3, 60000), ('t4', 4, 60000)`)
	return m
}

func TestFastAppendEqualsTheGeneralOne(t *testing.T) {
	t.Parallel()
	m := newAppendModel(t, "none")
	m.sequences[[3]int64{m.partitions[0], 0, 0}] = math.MaxInt32 - 8
	m.until(30, []string{"one", "one with a producer", "several", "transactional", "skipped"}, m.step)
	m.delayCommits("log_txns")
	m.until(servedInRaces, []string{"stored in a race"}, m.raceAppends)
	m.exec(`UPDATE queues SET deleted_at = now()`)
	for range 30 {
		m.append(m.draw())
	}
	m.compareTables()
}

func TestFastAppendOfTransactionalIDsEqualsTheGeneralOne(t *testing.T) {
	t.Parallel()
	m := newAppendModel(t, "header:id")
	m.until(5, []string{"one", "several"}, m.step)
	m.until(10, []string{"transactional", "transactional ids", "transactional ids beside others"}, func() { pick(m.twins, m.step, m.mixProducers)() })
	m.until(10, []string{"shifted", "a duplicate beyond the known end"}, m.appendBehindTheEnd)
	m.until(5, []string{"left to an older transaction"}, func() { pick(m.twins, m.step, m.step, m.contend)() })
	m.wide = true
	m.exec(`UPDATE queues SET dedup_queue_wide = true`)
	m.appendWithIDs(m.partitions[:1])
	m.appendWithIDs(m.partitions)
	m.until(3, []string{"claimed", "one under queue scope", "several under queue scope", "transactional under queue scope"}, m.step)
	m.wide = false
	m.exec(`UPDATE queues SET dedup_queue_wide = false`)
	m.delayCommits("log_txns")
	m.until(5, []string{"transactional ids in a race"}, m.raceAppends)
}

// appendWithIDs sends a segment with ids to each partition in one call. The random steps do not always draw such a call.
func (m *appendModel) appendWithIDs(partitions []int64) {
	var segs []store.Segment
	for _, p := range partitions {
		s := m.newSegment(p)
		m.addPart(&s, -1)
		segs = append(segs, s)
	}
	m.append(segs)
	m.compareTables()
}

// mixProducers sends segments whose parts belong to both transactions and to no producer.
func (m *appendModel) mixProducers() {
	var segs []store.Segment
	for _, p := range m.partitions[1:] {
		s := m.newSegment(p)
		for range 1 + m.IntN(3) {
			m.addPart(&s, pick[int64](m.twins, -1, firstTxnProducer, firstTxnProducer+1))
		}
		segs = append(segs, s)
	}
	m.append(segs)
}

// appendBehindTheEnd sends segments whose broker has missed another's markers and ids, and then sends them again.
func (m *appendModel) appendBehindTheEnd() {
	segs := []store.Segment{m.newSegment(m.partitions[0]), m.newSegment(m.partitions[1]), m.newSegment(m.partitions[2])}
	m.endTransaction(firstTxnProducer + m.Int64N(2))
	for i := range segs {
		missed := m.newSegment(segs[i].Partition)
		m.addPart(&missed, -1)
		m.append([]store.Segment{missed})
		if i == 0 { // only its id base tells a late attempt of this segment
			m.addPart(&segs[i], -1)
			segs[i].Hashes = nil
			continue
		}
		for range 1 + m.IntN(3) {
			m.addPart(&segs[i], pick[int64](m.twins, -1, firstTxnProducer, firstTxnProducer+1))
		}
		if m.oneIn(4) {
			segs[i].Hashes[0] = missed.Hashes[0]
			m.counts["a duplicate beyond the known end"]++
		}
	}
	m.append(segs)
	m.append(segs)
}

// contend makes one transaction wait for an id of another, which aborts and sends the id again. No stored
// copy shows that the id is now left to the waiting transaction.
func (m *appendModel) contend() {
	partition, id := pick(m.twins, m.partitions[1:]...), hash(m.IntN(1<<30))
	send := func(producer int64, search bool) store.SegmentStatus {
		s := m.newSegment(partition)
		m.addPart(&s, producer)
		s.Hashes[0] = id
		if search {
			s.Verified = -1
		}
		return m.append([]store.Segment{s})[0].Status
	}
	const holder, waiter = firstTxnProducer, firstTxnProducer + 1
	first, second := send(holder, false), send(waiter, true)
	if first != store.SegmentStored || second != store.SegmentHeld {
		return // a partition was not added
	}
	m.endTransactionAs(holder, store.TxnCompleteAbort)
	again := send(holder, false)
	if again == store.SegmentHeld {
		m.counts["left to an older transaction"]++
	}
}

func (m *appendModel) step() {
	switch n := m.IntN(30); {
	case n < 3:
		m.endTransaction(firstTxnProducer + m.Int64N(2))
	case n == 3:
		m.producers[1+m.Int64N(2)]++
	case n == 4 && len(m.sent) > 0:
		m.append(m.sent[len(m.sent)-1]) // an attempt that arrives late
	case n == 5:
		m.exec(`UPDATE log_partitions SET start_offset = start_offset + 1 WHERE id = $1`, pick(m.twins, m.partitions...))
	default:
		m.append(m.draw())
	}
}

func (m *appendModel) endTransaction(producer int64) {
	m.endTransactionAs(producer, pick(m.twins, store.TxnCompleteCommit, store.TxnCompleteAbort))
}

func (m *appendModel) endTransactionAs(producer int64, state store.TxnState) {
	m.endTogether([]store.TxnEnd{m.newEnd(producer, state)})
}

func (m *appendModel) newEnd(producer int64, state store.TxnState) store.TxnEnd {
	m.ids++
	end := store.TxnEnd{Call: uuid.New(), Marker: store.MarkerSegment{
		IDHi: m.ids, Timestamp: m.ids * m.Int64N(100), Header: make([]byte, 36), Data: make([]byte, 1+m.IntN(9)),
	}}
	end.Was, _ = m.fast.db.FindTxn(m.t.Context(), txnID(producer))
	end.Next = end.Was
	end.Next.State = state
	end.Next.Producer.Epoch++
	return end
}

// endTogether gives the fast twin all ends in one call, and the general twin each in a call of its own.
func (m *appendModel) endTogether(ends []store.TxnEnd) {
	shared, err := m.fast.db.EndTxns(m.t.Context(), ends)
	m.must(err)
	for i, end := range ends {
		alone, err := m.general.db.EndTxn(m.t.Context(), end.Call, end.Was, end.Next, end.Marker)
		m.must(err)
		m.same("whether an end was applied", shared[i].Applied, alone.Applied)
		m.same("markers", markersByPartition(shared[i].Markers), markersByPartition(alone.Markers))
		for _, marker := range alone.Markers {
			m.next[marker.Partition] = max(m.next[marker.Partition], marker.Next)
		}
		m.producers[end.Next.Producer.ID] = int32(end.Next.Producer.Epoch)
	}
}

// markersByPartition leaves out what differs between the databases.
func markersByPartition(markers []store.StoredMarker) map[int64]store.SegmentResult {
	results := map[int64]store.SegmentResult{}
	for _, marker := range markers {
		marker.Epoch, marker.CreatedAt = 0, time.Time{}
		results[marker.Partition] = marker.SegmentResult
	}
	return results
}

func TestTransactionsEndTogetherAsTheyDoInTurn(t *testing.T) {
	t.Parallel()
	const producers = 5
	m := newAppendModel(t, "none")
	m.tables = append(m.tables, `SELECT * FROM log_aborts ORDER BY 1, 2`, `SELECT * FROM transactional_ids ORDER BY 1`)
	m.exec(`INSERT INTO transactional_ids (id, producer_id, timeout_ms) VALUES ('t5', 5, 60000), ('t6', 6, 60000), ('t7', 7, 60000)`)
	for range 40 {
		for range 8 {
			s := m.newSegment(pick(m.twins, m.partitions...))
			m.addPart(&s, firstTxnProducer+m.Int64N(producers))
			if m.oneIn(5) { // the partition is added, but gets no records
				m.resume(&s)
			} else {
				m.append([]store.Segment{s})
			}
		}
		var ends []store.TxnEnd
		for range 2 + m.IntN(4) { // a producer's second end comes too late
			ends = append(ends, m.newEnd(firstTxnProducer+m.Int64N(producers), pick(m.twins, store.TxnCompleteCommit, store.TxnCompleteAbort)))
		}
		if m.oneIn(4) {
			m.endTogether(ends[1:2]) // the next call retries this end among new ones
		}
		m.endTogether(append(ends, ends[0]))
		m.compareTables()
	}
}

func (m *appendModel) draw() (segs []store.Segment) {
	alone := m.oneIn(2)
	for _, p := range m.partitions {
		if alone && len(segs) > 0 || m.oneIn(3) {
			continue
		}
		s := m.newSegment(p)
		producer := m.drawProducer(p)
		for range pick(m.twins, 1, 1, 1, 2, 3, 7) {
			if m.oneIn(4) {
				producer = m.drawProducer(p)
			}
			m.addPart(&s, producer)
		}
		if m.oneIn(2) {
			s.Hashes = nil
		}
		m.disturb(&s)
		segs = append(segs, s)
	}
	return segs
}

// newSegment returns an empty segment whose assumptions hold.
func (m *appendModel) newSegment(p int64) store.Segment {
	m.ids++
	return store.Segment{Partition: p, Known: m.next[p], Verified: m.next[p] - 1, IDHi: m.ids, Window: 3600, Source: m.source, PartitionCount: 3}
}

// drawProducer keeps transactions out of the first partition, where they would leave few segments
// of other producers to the fast path.
func (m *appendModel) drawProducer(partition int64) int64 {
	if partition != m.partitions[0] && m.oneIn(2) {
		return firstTxnProducer + m.Int64N(2)
	}
	return m.Int64N(firstTxnProducer+1) - 1
}

func (m *appendModel) addPart(s *store.Segment, producer int64) {
	n := 1 + m.Int32N(3)
	p := store.Part{Bytes: n, Size: pick[int32](m.twins, 0, 50), Batches: 1, Span: n, Records: n, MaxTimestamp: m.Int64N(1000) - 1, Producer: producer}
	if producer >= 0 {
		p.ProducerEpoch = m.producers[producer]
		key := [3]int64{s.Partition, producer, int64(p.ProducerEpoch)}
		p.BaseSequence, p.Sequences = m.sequences[key], n+pick[int32](m.twins, 0, 0, 0, 1)
		m.sequences[key] = (p.BaseSequence + p.Sequences) & math.MaxInt32
	}
	if producer >= firstTxnProducer {
		p.TransactionalID = txnID(producer)
		if !m.oneIn(8) {
			add := store.TxnAddition{TxnRef: store.TxnRef{ID: p.TransactionalID, Producer: store.ProducerEpoch{ID: producer, Epoch: int16(p.ProducerEpoch)}}, Partitions: []int64{s.Partition}}
			shared, err := m.fast.db.AddToTxnsBeforeAppend(m.t.Context(), []store.TxnAddition{add})
			m.must(err)
			alone, err := m.general.db.AddToTxnBeforeAppend(m.t.Context(), add.TxnRef, add.Partitions)
			m.must(err)
			m.same("addition", shared[0], alone)
		}
	}
	s.Parts, s.Header = append(s.Parts, p), append(s.Header, make([]byte, 32)...)
	for range n {
		s.Data, s.Hashes = append(s.Data, byte(m.Uint32())), append(s.Hashes, hash(m.IntN(1<<30)))
	}
}

// disturb sometimes breaks one assumption of the fast path.
func (m *appendModel) disturb(s *store.Segment) {
	p := &s.Parts[m.IntN(len(s.Parts))]
	switch m.IntN(45) {
	case 0:
		s.Known, s.Verified = max(s.Known-3, 0), s.Known-4
	case 1:
		s.Window = 60
	case 2:
		s.PartitionCount = 2
	case 3:
		s.Source = "key"
	case 4:
		p.BaseSequence = max(p.BaseSequence-1, 0)
	case 5:
		p.ProducerEpoch += pick[int32](m.twins, -1, 1)
	case 6:
		p.Follows = true
	case 7, 8:
		p.TransactionalID = pick(m.twins, "", "", "t3", "unknown")
	case 9, 10, 11, 12: // an id is stored already, but the dedup cache cannot know
		for _, segs := range slices.Backward(m.sent) {
			i := slices.IndexFunc(segs, func(old store.Segment) bool { return old.Partition == s.Partition })
			if i < 0 || s.Hashes == nil {
				continue
			}
			if segs[i].Hashes == nil {
				s.UIDs = []store.UID{{Hi: segs[i].IDHi}}
				return
			}
			s.Hashes[0] = segs[i].Hashes[0]
			if m.oneIn(2) {
				s.AsOf = time.Now().Add(time.Hour).UnixMicro()
			} else {
				s.Verified = -1
			}
			return
		}
	case 13:
		if n := len(s.Hashes); n > 1 {
			s.Hashes[n-1] = s.Hashes[0]
		}
	}
}

// append returns the results of the fast path, or of the general function where that was skipped.
func (m *appendModel) append(segs []store.Segment) []store.SegmentResult {
	if len(segs) == 0 {
		return nil
	}
	m.sent = append(m.sent, segs)
	results, err := sendSegments(m.fast, true, segs)
	m.must(err)
	for i, r := range results {
		if r.Status == store.SegmentSkipped {
			m.counts["skipped"]++
			r = both(m.twins, func(c consumer) ([]store.SegmentResult, error) {
				res, err := sendSegments(c, false, segs[i:i+1])
				m.must(err)
				return res, nil
			})[0]
			m.resume(&segs[i])
			if m.wide && r.Status == store.SegmentStored && segs[i].Hashes != nil && segs[i].FitsFastPath() {
				m.counts["claimed"]++
			}
		} else {
			m.replay(segs[i], r)
			m.counts[m.caseOf(segs, &segs[i])]++
			if r.Base > segs[i].Known && i > 0 {
				m.counts["shifted"]++
			}
		}
		results[i], m.next[segs[i].Partition] = r, r.Next
	}
	return results
}

// sendSegments calls AppendFast or Append, and removes what differs between the databases.
func sendSegments(c consumer, fast bool, segs []store.Segment) (res []store.SegmentResult, err error) {
	segs = slices.Clone(segs)
	for i := range segs {
		segs[i].Epoch = c.db.Incarnation().Epoch
	}
	if fast {
		res, err = c.db.AppendFast(c.t.Context(), segs)
	} else {
		res, err = c.db.Append(c.t.Context(), segs, true)
	}
	for i := range res {
		res[i].Epoch, res[i].CreatedAt = 0, res[i].CreatedAt.Truncate(100*365*24*time.Hour)
	}
	return res, err
}

// replay gives the general twin a segment that the fast path has stored.
func (m *appendModel) replay(s store.Segment, fast store.SegmentResult) {
	general, err := sendSegments(m.general, false, []store.Segment{s})
	m.must(err)
	m.same("result", fast, general[0])
}

// raceAppends lets several brokers append at the same end offsets. Within a partition, the order of
// the offsets is the commit order.
func (m *appendModel) raceAppends() {
	var calls [][]store.Segment
	for len(calls) < callers {
		sequences := maps.Clone(m.sequences) // each call continues the stored sequences
		if segs := m.draw(); len(segs) > 0 {
			calls = append(calls, segs)
		}
		m.sequences = sequences
	}
	results := slices.Concat(race(m.twins, calls, func(segs []store.Segment) ([]store.SegmentResult, error) {
		return sendSegments(m.fast, true, segs)
	})...)
	segs := slices.Concat(calls...)
	for _, i := range sortedIndexes(results, func(r store.SegmentResult) int64 { return r.Base }) {
		if results[i].Status != store.SegmentSkipped {
			m.counts["stored in a race"]++
			m.counts[m.caseOf(segs, &segs[i])+" in a race"]++
			m.replay(segs[i], results[i])
			m.next[segs[i].Partition] = results[i].Next
			m.resume(&segs[i])
		}
	}
	if m.oneIn(4) {
		m.endTransaction(firstTxnProducer + m.Int64N(2))
	}
}

// resume continues each producer after its stored sequence, as a client does after an error.
func (m *appendModel) resume(s *store.Segment) {
	for _, part := range s.Parts {
		partition, producer, epoch := s.Partition, part.Producer, m.producers[part.Producer]
		m.sequences[[3]int64{partition, producer, int64(epoch)}] = query[int32](m.t, m.general.pool, `
			SELECT COALESCE((SELECT (last_seqs[cardinality(last_seqs)]::bigint + 1) & 2147483647 FROM producers
			                  WHERE (partition_id, producer_id, epoch) = ($1, $2, $3)), 0)`, partition, producer, epoch)
	}
}

// caseOf names the kind of a segment that the fast path has stored.
func (m *appendModel) caseOf(call []store.Segment, s *store.Segment) string {
	transactional := slices.ContainsFunc(s.Parts, func(p store.Part) bool { return p.TransactionalID != "" })
	withIDs, name := transactional && m.source != "none" && s.Hashes != nil, "one"
	switch {
	case withIDs && slices.ContainsFunc(s.Parts, func(p store.Part) bool { return p.Producer != s.Parts[0].Producer }):
		name = "transactional ids beside others"
	case withIDs:
		name = "transactional ids"
	case transactional:
		name = "transactional"
	case len(call) > 1:
		name = "several"
	case s.Parts[0].Producer >= 0 && !m.wide:
		name = "one with a producer"
	}
	if m.wide {
		name += " under queue scope"
	}
	return name
}

func TestFastAppendSkipsALockedPartition(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 0, 2)
	l.append(l.db, l.segment(0, 0, 1), l.segment(1, 0, 1))
	tx, err := l.pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback(t.Context()) }()
	if _, err := tx.Exec(t.Context(), `SELECT FROM log_partitions WHERE id = $1 FOR NO KEY UPDATE`, l.parts[0]); err != nil {
		t.Fatal(err)
	}
	segs := []store.Segment{l.segment(0, 0, 2), l.segment(1, 0, 2)}
	segs[0].Known, segs[1].Known = 1, 1
	for n := 1; n <= 2; n++ {
		res, err := l.db.AppendFast(t.Context(), segs[:n])
		if err != nil {
			t.Fatal(err)
		}
		l.want(res[0], store.SegmentSkipped, -1, -1, -1)
		if n == 2 {
			l.want(res[1], store.SegmentStored, 1, 1, 2)
		}
	}
}

// The dedup cache and the end offset may describe commits that a failover has lost.
func TestFastAppendSkipsSegmentsOfAnotherDatabaseEpoch(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 3600, 1)
	s := l.segment(0, 3600, 1)
	s.Epoch--
	if res, err := l.db.AppendFast(t.Context(), []store.Segment{s}); err != nil || res[0].Status != store.SegmentSkipped {
		t.Errorf("%+v, %v; want it skipped", res, err)
	}
}

func TestFastAppendSkipsAPartitionOfAnotherTopicOrName(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 0, 2)
	l.append(l.db, l.segment(0, 0, 1), l.segment(1, 0, 1))
	topic := query[uuid.UUID](t, l.pool, `SELECT q.topic_id FROM queues q JOIN log_partitions p ON p.queue_id = q.id WHERE p.id = $1`, l.parts[0])
	name := query[string](t, l.pool, `SELECT name FROM log_partitions WHERE id = $1`, l.parts[0])
	for n := 1; n <= 2; n++ {
		want := func(status store.SegmentStatus, topic uuid.UUID, name string) {
			t.Helper()
			segs := []store.Segment{l.segment(0, 0, 2), l.segment(1, 0, 2)}
			segs[0].Known, segs[0].TopicID, segs[0].PartitionName = int64(n), topic, name
			if res, err := l.db.AppendFast(t.Context(), segs[:n]); err != nil || res[0].Status != status {
				t.Fatalf("%d segments: %+v, %v; want status %v", n, res, err, status)
			}
		}
		want(store.SegmentSkipped, uuid.New(), name)
		want(store.SegmentSkipped, topic, "other")
		want(store.SegmentStored, topic, name)
	}
}
