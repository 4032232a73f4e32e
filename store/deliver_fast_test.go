package store_test

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/store"
)

// deliveryModel runs the consumers of two ordered groups, and Kafka commits to the same cursors.
type deliveryModel struct {
	*twins
	batches []store.RangeAck // that are not acknowledged yet
	serial  int64
}

func (m *deliveryModel) claimMany() {
	r := store.ClaimRequest{
		Group: pick(m.twins, "g", "h"), Partitions: slices.DeleteFunc(slices.Clone(m.partitions), func(int64) bool { return m.oneIn(3) }),
		Most: pick(m.twins, 2, 5), Batch: pick(m.twins, 3, 12, 1000, 1000), MaxBytes: pick(m.twins, 40, 80, 100_000, 100_000),
		Lease: uuid.Must(uuid.NewV7()), LeaseFor: pick(m.twins, 0, time.Hour), Confirm: m.oneIn(2),
	}
	if len(r.Partitions) > 0 && m.oneIn(2) { // in turn order
		first := slices.Index(r.Partitions, pick(m.twins, r.Partitions...))
		r.Partitions = slices.Concat(r.Partitions[first:], r.Partitions[:first])
	}
	var given []store.Claim
	for range pick(m.twins, 1, 1, 2) { // and a retry
		both(m.twins, func(c consumer) (_ string, err error) {
			var refused []store.Refused
			given, refused, err = c.db.ClaimWith(m.t.Context(), r, c.db == m.fast.db)
			for i := range refused {
				refused[i].In = refused[i].In.Round(time.Hour)
			}
			return fmt.Sprintf("%+v %+v", timeless(given...), refused), err
		})
	}
	m.leased(r, given)
	if len(given) > 1 { // only the set-based path reads the clock once
		once := query[bool](m.t, m.fast.pool, `SELECT count(DISTINCT lease_until) = 1 FROM cursors WHERE lease_id = $1`, r.Lease)
		m.counts[pickCase(once, "set-based", "one by one")]++
	}
	if !m.oneIn(4) {
		m.ackMany(m.drawAcks())
	}
}

// ackMany sends the acks to the fast twin in one call, and to the other one by one.
func (m *deliveryModel) ackMany(ranges []store.RangeAck) {
	slices.SortStableFunc(ranges, func(a, b store.RangeAck) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Group, b.Group))
	})
	ranges = slices.CompactFunc(ranges, func(a, b store.RangeAck) bool { return a.Partition == b.Partition && a.Group == b.Group })
	var acks []store.CursorAck
	for _, r := range ranges {
		acks = append(acks, cursorAck(r))
	}
	if len(acks) == 0 {
		return
	}
	results, err := m.fast.db.Ack(m.t.Context(), uuid.New(), acks)
	m.must(err)
	for i, a := range acks {
		general, err := sendAck(m.general, a)
		m.must(err)
		m.same("ack", results[i:i+1], general)
	}
	if len(acks) >= 4 {
		m.counts["many acks"]++
	}
}

func (m *deliveryModel) step() {
	p := pick(m.twins, m.partitions...)
	const cursor = `(SELECT min(next_offset) FROM cursors WHERE partition_id = $1)`
	switch n := m.IntN(63); {
	case n < 14:
		m.fill(p)
	case n < 16:
		m.expireLeases(p)
	case n < 19:
		m.exec(`UPDATE queues SET ` + pick(m.twins, "max_deliveries = 1", "max_deliveries = 2", "cumulative_ack = true", "delay_seconds = 3600",
			"max_deliveries = 0, delay_seconds = 0", "max_deliveries = 0, delay_seconds = 0, cumulative_ack = false", "max_deliveries = 3, delay_seconds = 0"))
	case n == 19:
		m.exec(`UPDATE log_partitions SET start_offset = GREATEST(start_offset, `+cursor+` + 1) WHERE id = $1`, p)
	case n == 20: // compaction
		m.exec(`DELETE FROM log_segments WHERE partition_id = $1 AND end_offset = `+cursor+` + $2`, p, m.IntN(4))
	case n == 21: // until the next segment
		m.exec(`UPDATE log_txns SET open_from = `+cursor+` + $2 WHERE partition_id = $1`, p, m.IntN(3))
	case n == 22:
		m.exec(`WITH a AS (INSERT INTO log_aborts SELECT $1, at + 1, 7, at, at + 2 FROM `+cursor+` c(at) WHERE at IS NOT NULL ON CONFLICT DO NOTHING RETURNING marker_offset)
		        UPDATE log_txns SET last_abort = (SELECT marker_offset FROM a) WHERE partition_id = $1`, p)
	case n == 23:
		m.exec(`UPDATE cursors SET not_before = CASE WHEN not_before IS NULL AND partition_id = $1 THEN now() + interval '1 hour' END`, p)
	case n < 31:
		m.commit()
	case n < 35: // the groups are new to the partition, and may start in its middle
		m.batches = slices.DeleteFunc(m.batches, func(b store.RangeAck) bool { return b.Partition == p })
		m.exec(`WITH r AS (DELETE FROM retries WHERE partition_id = $1) DELETE FROM cursors WHERE partition_id = $1 AND group_name IN ('g', 'h')`, p)
		m.exec(`UPDATE subscriptions SET created_at = ` + pick(m.twins, "'-infinity'", "'2000-01-01'", "now()") + ` WHERE group_name = 'h'`)
	case n < 41:
		m.whileHeld(m.deliver)
	case n < 43:
		m.cancelNear(p)
	case n < 49:
		m.whileLimited(m.deliver)
	default:
		m.deliver()
	}
}

// cancelNear cancels a job of an open batch, or one that a group is about to get from the partition.
func (m *deliveryModel) cancelNear(partition int64) {
	if len(m.batches) > 0 && m.oneIn(2) {
		b := pick(m.twins, m.batches...)
		m.cancel(store.ShareKey{Partition: b.Partition, Group: b.Group}, pick(m.twins, b.First, b.Last))
		return
	}
	k := store.ShareKey{Partition: partition, Group: pick(m.twins, "g", "h")}
	next := query[int64](m.t, m.general.pool, `SELECT COALESCE(max(next_offset), 0) FROM cursors WHERE partition_id = $1 AND group_name = $2`, k.Partition, k.Group)
	m.cancel(k, next+m.Int64N(3))
}

func (m *deliveryModel) fill(partition int64) {
	segs := make([]stored, 4)
	for i := range segs {
		segs[i] = stored{records: 1 + m.IntN(4), size: 10, epoch: int32(1 + m.IntN(3))}
	}
	both(m.twins, func(c consumer) ([]int64, error) { return fill(m.t, c.pool, partition, segs...), nil })
}

func (m *deliveryModel) expireLeases(partition int64) {
	m.exec(`UPDATE cursors SET lease_until = clock_timestamp() WHERE partition_id = $1 AND lease_id IS NOT NULL`, partition)
}

// drawAcks acknowledges most open batches, usually in full or from their start.
func (m *deliveryModel) drawAcks() (acks []store.RangeAck) {
	open := m.batches
	m.batches = nil
	for _, b := range open {
		rest := b
		rest.First += 1 + m.Int64N(2)
		switch m.IntN(14) {
		case 0:
			m.batches = append(m.batches, b)
		case 1, 2:
			if rest.First <= b.Last { // in two parts, in either order
				b.Last = rest.First - 1
				if m.oneIn(3) {
					b, rest = rest, b
				}
				m.batches = append(m.batches, rest)
			}
			acks = append(acks, b)
		case 3:
			m.ack(store.CursorAck{Group: b.Group, Partition: b.Partition, Lease: b.Lease, Offsets: []int64{b.Last}, Outcomes: []store.Outcome{store.Failed}})
			b.Last--
			if b.First <= b.Last {
				m.batches = append(m.batches, b)
			}
		case 4:
			acks = append(acks, b, b)
		case 5:
			other := b
			other.Lease = uuid.New()
			acks, m.batches = append(acks, other), append(m.batches, b)
		default:
			acks = append(acks, b)
		}
	}
	return acks
}

func (m *deliveryModel) drawClaims() (claims []store.FastClaim) {
	for range m.IntN(6) {
		r := store.ClaimRequest{
			Group: pick(m.twins, "g", "h"), Partitions: []int64{pick(m.twins, m.partitions...)}, Most: 1, Batch: pick(m.twins, 1, 2, 5),
			MaxBytes: pick(m.twins, 5, 25, 1000, 1000), Lease: uuid.Must(uuid.NewV7()), LeaseFor: pick(m.twins, 0, time.Hour), Confirm: m.oneIn(2),
		}
		if m.oneIn(20) { // the claim arrives after its undo
			both(m.twins, func(c consumer) (string, error) {
				group, _, err := c.db.UndoLease(m.t.Context(), r.Lease, nil)
				return group, err
			})
		}
		claims = append(claims, store.FastClaim{ClaimRequest: r, Rated: !m.oneIn(5)})
	}
	return claims
}

func cursorAck(r store.RangeAck) store.CursorAck {
	a := store.CursorAck{Group: r.Group, Partition: r.Partition, Lease: r.Lease, FromConsumer: true}
	for offset := r.First; offset <= r.Last; offset++ {
		a.Offsets, a.Outcomes = append(a.Offsets, offset), append(a.Outcomes, store.Completed)
	}
	return a
}

func sendAck(c consumer, a store.CursorAck) (string, error) {
	res, err := c.db.Ack(c.t.Context(), uuid.New(), []store.CursorAck{a})
	return fmt.Sprintf("%+v", res), err
}

func (m *deliveryModel) ack(a store.CursorAck) {
	both(m.twins, func(c consumer) (string, error) { return sendAck(c, a) })
}

// timeless removes what differs between the databases.
func timeless(claims ...store.Claim) []store.Claim {
	for i := range claims {
		claims[i].Left = claims[i].Left.Round(time.Hour)
		for j := range claims[i].Segments {
			claims[i].Segments[j].CreatedAt = time.Time{}
		}
	}
	return claims
}

func (m *deliveryModel) deliver() {
	ctx, call, acks, claims := m.t.Context(), uuid.New(), m.drawAcks(), m.drawClaims()
	got, err := m.fast.db.DeliverFast(ctx, call, acks, claims)
	m.must(err)
	if m.oneIn(4) {
		again, err := m.fast.db.DeliverFast(ctx, call, acks, nil)
		m.must(err)
		m.same("a retry", slices.EqualFunc(got.Acks, again.Acks, func(a, b *store.Acked) bool { return fmt.Sprint(a) == fmt.Sprint(b) }), true)
	}
	m.replay(acks, claims, got)
}

// raceDeliveries lets several brokers ack and claim the same cursors. The acks of a cursor commit in
// the order of their offsets, and before the one claim that can lease it.
func (m *deliveryModel) raceDeliveries() {
	m.fill(pick(m.twins, m.partitions...))
	if m.oneIn(10) { // so that no cursor stays leased for good
		m.expireLeases(pick(m.twins, m.partitions...))
	}
	type request struct {
		acks   []store.RangeAck
		claims []store.FastClaim
	}
	var requests []request
	for _, acks := range deal(m.twins, m.drawAcks()) {
		requests = append(requests, request{acks, m.drawClaims()})
	}
	results := race(m.twins, requests, func(r request) (store.Delivered, error) {
		return m.fast.db.DeliverFast(m.t.Context(), uuid.New(), r.acks, r.claims)
	})
	var all request
	var got store.Delivered
	for i, r := range requests {
		all.acks, all.claims = append(all.acks, r.acks...), append(all.claims, r.claims...)
		got.Acks, got.Claims = append(got.Acks, results[i].Acks...), append(got.Claims, results[i].Claims...)
	}
	m.replay(all.acks, all.claims, got)
}

// replay checks the results of the fast path, and then sends the skipped requests to both twins.
func (m *deliveryModel) replay(acks []store.RangeAck, claims []store.FastClaim, got store.Delivered) {
	claim := func(c consumer, r store.ClaimRequest) ([]store.Claim, error) {
		given, _, err := c.db.Claim(m.t.Context(), r)
		return timeless(given...), err
	}
	// The general functions first get the requests that the fast path served, in its order.
	for _, i := range sortedIndexes(acks, func(a store.RangeAck) int64 { return a.First }) {
		if a := got.Acks[i]; a != nil {
			m.counts["ack"]++
			general, err := sendAck(m.general, cursorAck(acks[i]))
			m.must(err)
			m.same("ack", []store.Acked{*a}, general)
		}
	}
	for i, c := range got.Claims {
		if c != nil {
			m.counts[pickCase(len(c.Segments) > 1, "claim of several segments", "claim")]++
			general, err := claim(m.general, claims[i].ClaimRequest)
			m.must(err)
			m.same("claim", timeless(*c), general)
			m.leased(claims[i].ClaimRequest, general)
		}
	}
	m.compareTables()
	for i, a := range got.Acks {
		if a == nil {
			m.counts["ack skipped"]++
			m.ack(cursorAck(acks[i]))
		}
	}
	for i, c := range got.Claims {
		if r := claims[i].ClaimRequest; c == nil {
			m.counts["claim skipped"]++
			m.leased(r, both(m.twins, func(c consumer) ([]store.Claim, error) { return claim(c, r) }))
		}
	}
}

func pickCase(is bool, yes, no string) string {
	if is {
		return yes
	}
	return no
}

func (m *deliveryModel) leased(r store.ClaimRequest, given []store.Claim) {
	for _, c := range given {
		m.batches = append(m.batches, store.RangeAck{Group: r.Group, Partition: c.Partition, Lease: r.Lease, First: c.Next, Last: c.End})
	}
}

func (m *deliveryModel) drawFence() store.Fence {
	m.serial++
	return store.Fence{
		Slot: 1, Epoch: pick[int64](m.twins, 2, 2, 2, 2, 2, 2, 0, 1), Serial: m.serial - pick[int64](m.twins, 0, 0, 0, 0, 0, 20),
		SettledFrom: pick(m.twins, 1, 1, 1, 1, m.serial-5),
	}
}

// drawCommits draws Kafka commits. Most go to groups of their own, so that the others make progress.
func (m *deliveryModel) drawCommits() []store.OffsetCommit {
	commits := make([]store.OffsetCommit, 1+m.IntN(4))
	for i := range commits {
		c := store.OffsetCommit{Group: pick(m.twins, "g", "k", "k", "l", "l", "m", "m", "reset"), Fence: m.drawFence()}
		for range 1 + m.IntN(2) {
			p := pick(m.twins, m.partitions...)
			end := query[int64](m.t, m.general.pool, `SELECT COALESCE(max(end_offset) + 1, 0) FROM log_txns WHERE partition_id = $1`, p)
			c.Cursors = append(c.Cursors, store.CursorRow{Partition: p, Offset: end + 1 - m.Int64N(12), Epoch: pick[int32](m.twins, -1, -1, 1, 2, 3), Metadata: []byte{byte(m.serial)}})
		}
		commits[i] = c
	}
	return commits
}

func (m *deliveryModel) commit() {
	commits := m.drawCommits()
	// Offsets of epochs 1 and 2 now precede a failover.
	m.exec(`UPDATE cluster SET epoch = 3 WHERE epoch < 3`)
	m.exec(`SELECT group_lock('reset', true)`)
	stored, err := m.fast.db.CommitFast(m.t.Context(), commits)
	m.must(err)
	m.replayCommits(commits, stored)
}

// repeatCommits sends the same commits several times, with new fences and a few changed offsets.
func (m *deliveryModel) repeatCommits() {
	commits := m.drawCommits()
	for range 8 {
		for i := range commits {
			c := &commits[i]
			slices.SortFunc(c.Cursors, func(a, b store.CursorRow) int { return int(a.Partition - b.Partition) })
			c.Cursors[0].Offset -= pick[int64](m.twins, 0, 0, 1)
			c.Fence = m.drawFence()
		}
		m.exec(`UPDATE repeated_commits SET repeated_at = now() + interval '1 hour'`) // the twins compare only future times
		stored, err := m.fast.db.CommitFast(m.t.Context(), commits)
		m.must(err)
		m.counts["commit of unchanged offsets"] += query[int](m.t, m.fast.pool, `SELECT count(*) FROM repeated_commits WHERE repeated_at <= now()`)
		m.replayCommits(commits, stored)
	}
}

// raceCommits lets several calls of one coordinator commit to the same cursors. A commit never
// overwrites one with a higher serial, so the serials give the commit order.
func (m *deliveryModel) raceCommits() {
	calls := make([][]store.OffsetCommit, callers)
	for i := range calls {
		calls[i] = m.drawCommits()
		for j := range calls[i] {
			m.serial++
			calls[i][j].Group, calls[i][j].Fence = pick(m.twins, "k", "l"), store.Fence{Slot: 1, Epoch: 2, Serial: m.serial}
		}
	}
	stored := race(m.twins, calls, func(commits []store.OffsetCommit) ([]bool, error) {
		return m.fast.db.CommitFast(m.t.Context(), commits)
	})
	m.replayCommits(slices.Concat(calls...), slices.Concat(stored...))
}

// replayCommits is replay for commits.
func (m *deliveryModel) replayCommits(commits []store.OffsetCommit, stored []bool) {
	general := func(db consumer, c store.OffsetCommit) ([]bool, error) {
		return db.db.CommitCursors(m.t.Context(), c.Group, c.Fence, c.Cursors, true, nil)
	}
	for i, c := range commits {
		if stored[i] {
			m.counts["commit"]++
			m.same("a commit without the token of a reset", c.Group == "reset", false)
			gone, err := general(m.general, c)
			m.must(err)
			m.same("deleted partitions", make([]bool, len(gone)), gone)
		}
	}
	m.compareTables()
	for i, c := range commits {
		if !stored[i] {
			m.counts["commit skipped"]++
			both(m.twins, func(db consumer) ([]bool, error) { return general(db, c) })
		}
	}
}

func TestFastClaimOmitsOnlyTheSegmentThatTheBrokerHolds(t *testing.T) {
	t.Parallel()
	c := newConsumer(t)
	p := partitions(t, c.db, "q", 1)
	fill(t, c.pool, p[0], stored{records: 100, size: 3})
	_, lease, _ := c.claim(store.ClaimRequest{Partitions: p, Batch: 1})
	epoch := c.db.Incarnation().Epoch
	for i, want := range []struct {
		held store.SegmentVersion
		data string
	}{
		{store.SegmentVersion{Epoch: epoch, End: 99, Size: 3}, ""},
		{store.SegmentVersion{Epoch: epoch, End: 99, Size: 4}, "999"},           // before compaction
		{store.SegmentVersion{Epoch: epoch, Base: 50, End: 99, Size: 3}, "999"}, // before merging and compaction
		{store.SegmentVersion{Epoch: epoch, End: 98, Size: 3}, "999"},
		{store.SegmentVersion{Epoch: epoch - 1, End: 99, Size: 3}, "999"},
	} {
		ack := store.RangeAck{Group: "g", Partition: p[0], Lease: lease, First: int64(i), Last: int64(i)}
		lease = uuid.New()
		claim := store.FastClaim{ClaimRequest: store.ClaimRequest{Group: "g", Partitions: p, Batch: 1, Lease: lease}, Held: &want.held}
		got, err := c.db.DeliverFast(t.Context(), uuid.New(), []store.RangeAck{ack}, []store.FastClaim{claim})
		if err != nil || got.Claims[0] == nil || string(got.Claims[0].Segments[0].Data) != want.data {
			t.Fatalf("holding %+v: %+v, %v; want data %q", want.held, got.Claims[0], err, want.data)
		}
	}
}

func TestRangeOfAnAck(t *testing.T) {
	t.Parallel()
	for want, changes := range map[string][]func(*store.CursorAck){
		"4-6": {func(*store.CursorAck) {}, func(a *store.CursorAck) { a.Offsets = []int64{6, 4, 5} }},
		"none": {
			func(a *store.CursorAck) { a.Offsets[2] = 7 },
			func(a *store.CursorAck) { a.Offsets[1] = 4 },
			func(a *store.CursorAck) { a.Offsets = []int64{-2, -1, 0} },
			func(a *store.CursorAck) { a.Outcomes[1] = store.GivenBack },
			func(a *store.CursorAck) { a.Lease = uuid.Nil },
			func(a *store.CursorAck) { a.Receipts = []int64{4} },
		},
	} {
		for _, change := range changes {
			a, got := cursorAck(store.RangeAck{Lease: uuid.New(), First: 4, Last: 6}), "none"
			change(&a)
			if r := a.Range(); r != nil {
				got = fmt.Sprint(r.First, "-", r.Last)
			}
			if got != want {
				t.Errorf("%+v has the range %s, want %s", a, got, want)
			}
		}
	}
}

// The new coordinator has not committed yet, so only the slot shows the takeover.
func TestFastCommitSkipsAFormerCoordinator(t *testing.T) {
	t.Parallel()
	c := newConsumer(t)
	p := partitions(t, c.db, "q", 1)
	fill(t, c.pool, p[0], stored{records: 10, size: 3})
	setEpoch := func(epoch int) {
		query[int](t, c.pool, `UPDATE group_slots SET epoch = $1 WHERE slot = 1 RETURNING slot`, epoch)
	}
	commit := func(offset int64) store.OffsetCommit {
		return store.OffsetCommit{
			Group: "k", Fence: store.Fence{Slot: 1, Epoch: 2, Serial: offset},
			Cursors: []store.CursorRow{{Partition: p[0], Offset: offset, Epoch: -1}},
		}
	}
	setEpoch(2)
	first := commit(1)
	if _, err := c.db.CommitCursors(t.Context(), first.Group, first.Fence, first.Cursors, true, nil); err != nil {
		t.Fatal(err)
	}
	for _, epoch := range []int{2, 3} {
		setEpoch(epoch)
		got, err := c.db.CommitFast(t.Context(), []store.OffsetCommit{commit(int64(epoch))})
		if err != nil || got[0] != (epoch == 2) {
			t.Errorf("a commit of epoch 2 in epoch %d: stored %v, %v", epoch, got, err)
		}
	}
}

// With a partition per order, nearly every claim is the first in its partition.
func TestFastPathGrantsAFirstClaim(t *testing.T) {
	t.Parallel()
	c := newConsumer(t)
	p := partitions(t, c.db, "q", 3)
	fill(t, c.pool, p[0], stored{records: 1, size: 10})
	c.subscribe("g", store.Subscription{From: query[time.Time](t, c.pool, `SELECT now()`)})
	var claims []store.FastClaim
	for _, id := range p {
		fill(t, c.pool, id, stored{records: 1, size: 10}, stored{records: 1, size: 10})
		claims = append(claims, store.FastClaim{ClaimRequest: store.ClaimRequest{
			Group: "g", Partitions: []int64{id}, Most: 1, Batch: 5, MaxBytes: 100, Lease: uuid.New(),
		}})
	}
	got, err := c.db.DeliverFast(t.Context(), uuid.New(), nil, claims)
	if err != nil || got.Claims[0] != nil || got.Claims[1] == nil || got.Claims[2] == nil {
		t.Fatalf("claims %v, %v; want all but that of the partition with an older message", got.Claims, err)
	}
	c.want(*got.Claims[2], true, p[2], 0, 1, 0, 1)
	if n := query[int](t, c.pool, `SELECT count(*) FROM unfinished_partitions`); n != 0 {
		t.Errorf("the first claims recorded %d partitions, which the feed has already", n)
	}
}
