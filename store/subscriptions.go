package store

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// Subscription says where a group starts in a queue that it reads for the first time. The zero
// value starts at the oldest stored message.
type Subscription struct {
	From time.Time     // start with the messages stored after this time
	New  bool          // start with the messages stored after the group's first request
	Ago  time.Duration // with New: the time since that request
	// At, with New, is the time of that request by the database's clock. If set, it replaces Ago.
	At time.Time
	// Pattern, with New, is what the request pops from. If more queues may come to match it, the
	// start is remembered for them.
	Pattern *QueuePattern

	// Kafka, if set, is the consumer group of the same name. While it has members, the group is
	// ordered in every new queue.
	Kafka *KafkaGroup
}

// QueuePattern selects queues by name and labels. An empty field matches all queues.
type QueuePattern struct{ Queue, Namespace, Task string }

// Subscribe records where a group starts in the queues. Existing subscriptions are not changed.
//
// It subscribes one kind of group, and returns the group's kind in each queue. If
// any differs, nothing is stored. An empty kind accepts ordered and unordered subscriptions, and
// creates the kind that each queue's options name. Here and in SubscriptionCheck, an unordered group
// that keeps order by key has the kind "key".
func (db *DB) Subscribe(ctx context.Context, queues []int64, group string, s Subscription, kind GroupKind) ([]GroupKind, error) {
	from := orNull(s.From)
	var ago *int64
	var pattern []string
	if s.New && s.From.IsZero() {
		from, ago = orNull(s.At), new(s.Ago.Milliseconds())
		if p := s.Pattern; p != nil {
			pattern = []string{p.Queue, p.Namespace, p.Task}
		}
	}
	if queues == nil {
		queues = []int64{} // a nil slice would be NULL
	}
	slot, id := s.Kafka.params()
	return only(query[[]GroupKind](ctx, db, subscribeSQL, namedArgs{
		{"queues", queues},
		{"group", group},
		{"from", from},
		{"ago_ms", ago},
		{"kind", orNull(kind)},
		{"slot", slot},
		{"id", id},
		{"selection", pattern},
	}))
}

// SubscriptionCheck asks whether Subscribe has anything to store for a group.
type SubscriptionCheck struct {
	Group       string
	Queues      []int64
	Pattern     *QueuePattern // if set, its start should be remembered
	StatesOrder bool          // the pop asks for an order, which the subscription must record

	// The results:
	Kinds      []GroupKind // per queue; empty without a subscription
	Remembered bool        // true without Pattern
}

// CheckSubscriptions sets the results of checks. It returns a time, by the database's clock, at or
// after which they were read.
func (db *DB) CheckSubscriptions(ctx context.Context, checks []SubscriptionCheck) (at time.Time, err error) {
	var queues []int64
	var stated []bool
	var groups, waiting, names, namespaces, tasks []string
	for _, c := range checks {
		for _, q := range c.Queues {
			queues, groups, stated = append(queues, q), append(groups, c.Group), append(stated, c.StatesOrder)
		}
		if p := c.Pattern; p != nil {
			waiting, names = append(waiting, c.Group), append(names, p.Queue)
			namespaces, tasks = append(namespaces, p.Namespace), append(tasks, p.Task)
		}
	}
	var kinds []GroupKind
	var remembered []bool
	at, err = only(queryRows(ctx, db, subscriptionCheckSQL, namedArgs{
		{"queues", queues}, {"groups", groups}, {"stated", stated}, {"waiting", waiting}, {"names", names}, {"namespaces", namespaces}, {"tasks", tasks},
	}, func(row pgx.CollectableRow) (at time.Time, err error) {
		err = row.Scan(&at, &kinds, &remembered)
		return at, err
	}))
	if err != nil {
		return at, err
	}
	for i := range checks {
		c := &checks[i]
		c.Kinds, kinds, c.Remembered = kinds[:len(c.Queues)], kinds[len(c.Queues):], true
		if c.Pattern != nil {
			c.Remembered, remembered = remembered[0], remembered[1:]
		}
	}
	return at, nil
}

// AddGroup creates a group for an operator's command, unless it exists, and returns its kind. The group gets all stored
// messages, and its first pop decides its order.
func (db *DB) AddGroup(ctx context.Context, g GroupQueue, kafka *KafkaGroup) (GroupKind, error) {
	slot, id := kafka.params()
	return only(query[GroupKind](ctx, db, groupAddSQL, namedArgs{{"queue", g.Queue}, {"group", g.Group}, {"slot", slot}, {"id", id}}))
}

// CountMisorderedGroups counts the groups of a queue that do not read it in the given order.
func (db *DB) CountMisorderedGroups(ctx context.Context, queue int64, unordered, byKey bool) (int64, error) {
	return only(query[int64](ctx, db, misorderedGroupsSQL, namedArgs{{"queue", queue}, {"unordered", unordered}, {"key_order", byKey}}))
}

// HasKafkaReaders reports whether a share group or a Kafka consumer group has read a queue.
func (db *DB) HasKafkaReaders(ctx context.Context, queue int64) (bool, error) {
	return only(query[bool](ctx, db, queueHasKafkaReadersSQL, namedArgs{{"queue", queue}}))
}

// GroupsByKey returns the groups that keep order by key in the queues.
func (db *DB) GroupsByKey(ctx context.Context, queues []int64) ([]GroupQueue, error) {
	return query[GroupQueue](ctx, db, groupsByKeySQL, namedArgs{{"queues", queues}})
}

// GroupsWithoutConsumer returns the groups of the queues that no consumer has used yet.
func (db *DB) GroupsWithoutConsumer(ctx context.Context, queues []int64) ([]GroupQueue, error) {
	return query[GroupQueue](ctx, db, groupsWithoutConsumerSQL, namedArgs{{"queues", queues}})
}

// GroupsOverHTTP returns the groups for which HTTP workers have popped.
func (db *DB) GroupsOverHTTP(ctx context.Context) ([]GroupQueue, error) {
	return query[GroupQueue](ctx, db, groupsOverHTTPSQL, nil)
}

// SubscribeKafkaGroup records that a Kafka consumer group reads the queues.
func (db *DB) SubscribeKafkaGroup(ctx context.Context, group string, queues []int64) error {
	_, err := query[struct{}](ctx, db, kafkaSubscribeSQL, namedArgs{{"group", group}, {"queues", queues}})
	return err
}

// RecordStarts stores where a group starts in a page of the partitions that follow after. It returns the page's last partition,
// or 0 after the last page.
func (db *DB) RecordStarts(ctx context.Context, group string, after int64) (int64, error) {
	return only(query[int64](ctx, db, startsRecordSQL, namedArgs{{"group", group}, {"after", after}}))
}

// Conversion holds the parameters of group_convert. That function's SQL file describes them.
type Conversion struct {
	Call                      uuid.UUID
	Queue                     int64
	Group                     string
	Slot                      int
	ID                        []byte
	Rows, Begun               int
	Pause, KeepOwnOrder       bool
	Epoch                     int32
	Partitions, Offsets, Keys []int64
}

// Converted is the result of group_convert.
type Converted struct {
	Verdict string
	Jobs    [][2]int64 // whose keys the call needs: partition and offset, ascending
}

// ConvertGroup gives a group the order of its queue, in one commit.
func (db *DB) ConvertGroup(ctx context.Context, c *Conversion) (Converted, error) {
	return only(query[Converted](ctx, db, groupConvertSQL, namedArgs{
		{"call", c.Call},
		{"queue", c.Queue},
		{"group", c.Group},
		{"slot", c.Slot},
		{"id", c.ID},
		{"rows", c.Rows},
		{"begun", c.Begun},
		{"pause", c.Pause},
		{"keep_own", c.KeepOwnOrder},
		{"epoch", c.Epoch},
		{"partitions", c.Partitions},
		{"offsets", c.Offsets},
		{"keys", c.Keys},
	}))
}
