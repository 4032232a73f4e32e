package store_test

import (
	"errors"
	"fmt"
	"regexp"

	"github.com/google/uuid"

	"queenmq/store"
)

func (f *planFixture) subscribe(group string, byKey bool) {
	exec(f.t, f.pool, `INSERT INTO subscriptions VALUES ($1, $2, '-infinity', 'unordered')`, f.queue, group)
	exec(f.t, f.pool, `UPDATE subscriptions SET key_order = true WHERE group_name = $1 AND $2`, group, byKey)
}

// apply makes a call whose proposal is one batch. Each element of c.Done completes offset 0.
func (f *planFixture) apply(c store.ShareCall, first, last int64) error {
	done := len(c.Done)
	return f.query("share_apply", store.Args{
		{"call", uuid.New()},
		{"partition", c.Partition},
		{"group", c.Group},
		{"kind", c.Kind},
		{"reset", nil},
		{"epoch", 1},
		{"acks", store.EncodeShareAcks(c.Acks)},
		{"closed", append([]uuid.UUID{}, c.Closed...)},
		{"wants", c.Wants},
		{"firsts", []int64{first}},
		{"lasts", []int64{last}},
		{"producers", []int64{-1}},
		{"batch_ends", []int64{last}},
		{"batch_totals", []int64{1}},
		{"done_leases", make([]uuid.UUID, done)},
		{"done_firsts", make([]int64, done)},
		{"done_lasts", make([]int64, done)},
		{"offsets", c.Proposal.Offsets},
		{"keys", c.Proposal.Keys},
	})
}

func leaseCall(partition int64, group string, records int) store.ShareCall {
	return store.ShareCall{
		ShareKey: store.ShareKey{Partition: partition, Group: group}, Kind: store.GroupUnordered,
		Wants: []store.ShareWant{{Member: uuid.NewString(), Records: records, Exact: true, Bytes: 9, LockMs: 3_600_000, LocksMax: 100}},
	}
}

func (f *planFixture) ack(c store.ShareCall, offsets []int, outcomes []string) error {
	return f.query("ack", store.Args{
		{"call", uuid.New()},
		{"acks", []map[string]any{{
			"group": c.Group, "partition": c.Partition, "lease": c.Wants[0].Member, "unordered": true, "offsets": offsets, "outcomes": outcomes, "delays": []int{3_600_000},
		}}},
		{"acked_max", 10},
	})
}

func (f *planFixture) replay(group string) error {
	return f.query("dead_letters_replay", store.Args{
		{"call", uuid.New()},
		{"letters", query[[]int64](f.t, f.pool, `SELECT array_agg(id) FROM dead_letters WHERE group_name = $1`, group)},
		{"keys", []int64{7}},
		{"hashes", []uuid.UUID{uuid.New()}},
		{"copies", nil},
		{"searched", []int64{0}},
	})
}

// orderedReplay has the replay of a dead letter to an ordered group, its lease and its ack.
func (f *planFixture) orderedReplay() error {
	partition, lease := f.p[7], uuid.New()
	exec(f.t, f.pool, `INSERT INTO subscriptions VALUES ($1, 'o', '-infinity')`, f.queue)
	exec(f.t, f.pool, `SELECT cursor_lock($2, 'o', 3), dead_letters_add(jsonb_build_array(jsonb_build_object(
		'queue', $1::bigint, 'partition', $2::bigint, 'group', 'o', 'offset', 2, 'failures', 0, 'reason', '')))`, f.queue, partition)
	exec(f.t, f.pool, `UPDATE dead_letters SET segment_end = COALESCE(segment_end, 2) WHERE group_name = 'o'; UPDATE cluster SET feature_level = 8`)
	ack := []map[string]any{{"group": "o", "partition": partition, "lease": lease, "offsets": []int{2}, "outcomes": []string{"failed"}}}
	return errors.Join(f.replay("o"), f.query("claim", store.Args{
		{"group", "o"},
		{"partitions", []int64{partition}},
		{"most", 1},
		{"batch", 5},
		{"bytes", 1 << 20},
		{"lease", lease},
		{"lease_ms", 3_600_000},
		{"confirm", true},
		{"many", false},
	}),
		f.query("leased_spans", store.Args{{"lease", lease}, {"partition", partition}, {"group", "o"}}), f.query("ack", store.Args{{"call", uuid.New()}, {"acks", ack}, {"acked_max", 10}}))
}

func (f *planFixture) firstLease() error {
	f.subscribe("u", false)
	c := leaseCall(f.p[6], "u", 1)
	c.Done = []store.RangeAck{{}}
	return f.apply(c, 0, 0)
}

func (f *planFixture) shareGroup() error {
	exec(f.t, f.pool, `SELECT share_init('s', $1, '{}', '{}')`, f.queue)
	c := store.ShareCall{
		ShareKey: store.ShareKey{Partition: f.p[0], Group: "s"}, Kind: store.GroupShare, Closed: []uuid.UUID{{1}},
		Wants: []store.ShareWant{{Member: "m", Records: 4, Exact: true, First: true, LockMs: 3_600_000, LocksMax: 100, DeadLetter: true}},
	}
	acking := c
	acking.Acks = []store.ShareAck{{Member: "m", Ranges: [][3]int64{{0, 0, 3}, {1, 1, 2}}}}
	return errors.Join(f.apply(c, 0, 19), f.apply(acking, 0, 19), f.apply(c, 0, 19))
}

// retries has a retry, a replay, and the acks of both.
func (f *planFixture) retries() error {
	c := leaseCall(f.p[6], "u", 9)
	return errors.Join(f.apply(c, 1, 3), f.ack(c, []int{1, 2}, []string{"failed", "dlq"}), f.replay("u"),
		f.apply(c, 1, 3), f.query("share_replays_pending", store.Args{{"group", "u"}, {"partition", c.Partition}, {"offsets", []int64{2}}}), f.ack(c, []int{2}, []string{"completed"}),
		f.query("unordered_completed", store.Args{{"group", "u"}, {"partition", c.Partition}, {"lease", c.Wants[0].Member}}), f.query("share_replays_purge", store.Args{{"limit", 10}}))
}

// readsBacklog matches a plan that would read all waiting records to find those of one key, or the started ones.
var readsBacklog = regexp.MustCompile(`share_retries_pkey.*\n.*\n.*Filter:.*\b(key|started)\b.*`)

// keyOrder has records that wait, are woken, give way to a replay, and are canceled.
func (f *planFixture) keyOrder() error {
	f.subscribe("keys", true)
	c := leaseCall(f.p[40], "keys", 9)
	c.Done, c.Proposal = []store.RangeAck{{}}, store.ShareProposal{Offsets: []int64{0, 1, 2}, Keys: []int64{7, 7, 7}}
	err := errors.Join(f.apply(c, 0, 2), f.fast("keys", c.Partition, []int32{1}, []int64{7}), f.ack(c, []int{0}, []string{"dlq"}), f.replay("keys"), f.apply(c, 0, 2),
		f.query("job_cancel", store.Args{
			{"call", uuid.New()}, {"partition", c.Partition}, {"group", "keys"}, {"offset", 1}, {"id", []byte{}}, {"acked_max", 10},
		}),
		f.query("jobs_failing", nil), f.exec(`SELECT FROM job_blocker($1, 'keys', 2, 7), started_jobs($1, 'keys', 'held', 0, 1)`, c.Partition))
	if plan := readsBacklog.FindString(f.plans.String()); plan != "" {
		return fmt.Errorf("a plan reads the backlog of a stuck key: %s", plan)
	}
	return err
}

func (f *planFixture) fast(group string, partition int64, keysAt []int32, keys []int64) error {
	return f.query("share_apply_fast", store.Args{
		{"queue", f.queue},
		{"group", group},
		{"kind", "unordered"},
		{"wait", true},
		{"call", []uuid.UUID{uuid.New()}},
		{"partition", []int64{partition}},
		{"reset", []uuid.UUID{{}}},
		{"epoch", []int32{1}},
		{"first", []int64{0}},
		{"last", []int64{0}},
		{"latest", []int64{0}},
		{"total", []int32{1}},
		{"locks_max", []int32{9}},
		{"acks", []int32{1, 2}},
		{"ack_member", []string{"m"}},
		{"ack_first", []int64{0}},
		{"ack_last", []int64{0}},
		{"wants", []int32{1, 2}},
		{"member", []string{uuid.NewString()}},
		{"session", []uuid.UUID{{}}},
		{"skip", []int32{0}},
		{"records", []int32{1}},
		{"lock_ms", []int64{3_600_000}},
		{"dead_letter", []bool{true}},
		{"keys_at", keysAt},
		{"rated", false},
		{"keys", keys},
	})
}
