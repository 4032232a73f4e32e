//go:build release

package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"queenmq/compat/broker"
	"queenmq/compat/testkit/poll"
)

// realOrders partitions go through the released broker, and further ones are copies of their rows.
// Of each hundred, the first two have a finished and an unfinished message, and the last two only an unfinished one.
const realOrders = 100

// orderGroups has the pop parameters of each group. The unordered group rests until the end.
var orderGroups = map[string]string{"ordered": "&ordered=true", "unordered": "&ordered=false"}

// orders tracks the queue "orders", which has a partition for each order.
type orders struct {
	mu      sync.Mutex
	stored  int             // guarded by mu: messages
	pending map[string]bool // guarded by mu: by "group partition id"
}

func orderName(i int) string { return fmt.Sprint("order-", i) }

func orderBody(partition, id string) string {
	return fmt.Sprintf(`{"items":[{"queue":"orders","partition":%q,"transactionId":%q,"payload":1}]}`, partition, id)
}

func (o *orders) expect(partition, id string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stored++
	for group := range orderGroups {
		o.pending[group+" "+partition+" "+id] = true
	}
}

func (o *orders) push(ctx context.Context, n node, partition, id string) error {
	o.expect(partition, id)
	_, err := n.retry(ctx, "POST /api/v1/push", orderBody(partition, id))
	return err
}

// work pops and acknowledges one batch. No lease expires, so no message may come twice.
func (o *orders) work(ctx context.Context, n node, group string) error {
	doc, err := n.retry(ctx, "GET /api/v1/pop/queue/orders?batch=64&partitions=64&leaseSeconds=3600&wait=true&timeout=50&consumerGroup="+group+orderGroups[group], "")
	messages, _ := at(doc, "messages").([]any)
	if err != nil || len(messages) == 0 {
		return err
	}
	var acks []string
	for _, m := range messages {
		key := fmt.Sprint(group, " ", at(m, "partition"), " ", at(m, "transactionId"))
		if !o.deliver(key) {
			return fmt.Errorf("%s was delivered, although it is finished or was never pushed", key)
		}
		acks = append(acks, ackBody(m, "completed"))
	}
	_, err = n.retry(ctx, "POST /api/v1/ack/batch", fmt.Sprintf(`{"consumerGroup":%q,"acknowledgments":[%s]}`, group, strings.Join(acks, ",")))
	return err
}

func (o *orders) deliver(key string) (wasPending bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	wasPending = o.pending[key]
	delete(o.pending, key)
	return wasPending
}

// drain delivers all pending messages. No load may run.
func (o *orders) drain(t *testing.T, n node) {
	t.Helper()
	for deadline := time.Now().Add(timeout); len(o.pending) > 0; {
		before := len(o.pending)
		for group := range orderGroups {
			check(t, o.work(t.Context(), n, group))
		}
		if len(o.pending) < before {
			deadline = time.Now().Add(timeout)
		} else if time.Now().After(deadline) {
			t.Fatalf("%d messages are not delivered: %.500s", before, fmt.Sprint(o.pending))
		}
	}
}

// startLoad pushes new orders to a broker, and works there for the ordered group.
func (o *orders) startLoad(t *testing.T, name string, n node) *load {
	l := &load{name: name, done: make(chan struct{})}
	go func() {
		defer close(l.done)
		for l.err == nil && !l.stopping.Load() {
			l.err = cmp.Or(o.push(t.Context(), n, fmt.Sprint(name, "-", l.rounds.Load()), "created"), o.work(t.Context(), n, "ordered"))
			l.rounds.Add(1)
		}
	}()
	return l
}

// storeOrders creates the old partitions with a released broker, which it stops.
func storeOrders(t *testing.T, old node, db database, partitions int) *orders {
	t.Helper()
	o := &orders{pending: map[string]bool{}}
	for i := range realOrders - 2 {
		check(t, o.push(t.Context(), old, orderName(i), "created"))
	}
	o.drain(t, old)
	unfinished := map[int]string{0: "paid", 1: "paid", realOrders - 2: "created", realOrders - 1: "created"}
	for i := range realOrders {
		if id, ok := unfinished[i]; ok {
			check(t, o.push(t.Context(), old, orderName(i), id))
		}
	}
	check(t, old.Stop(timeout))
	copyOrders(t, db, partitions)
	for i := realOrders; i < partitions; i++ {
		id, ok := unfinished[i%realOrders]
		if ok {
			o.expect(orderName(i), id)
		}
		if id != "created" {
			o.stored++ // the finished message
		}
	}
	return o
}

// copyOrders grows the database's only queue. Each new partition gets the rows of a real one, in
// every table that has a partition_id.
func copyOrders(t *testing.T, db database, partitions int) {
	t.Helper()
	db.exec(t, fmt.Sprintf(`INSERT INTO log_partitions (queue_id, number, name, start_offset, txns_start)
		SELECT p.queue_id, i, 'order-' || i, p.start_offset, p.txns_start
		  FROM generate_series(%[1]d, %[2]d - 1) i JOIN log_partitions p ON p.number = mod(i, %[1]d) ORDER BY i;
		UPDATE queues SET partitions = %[2]d;
		ANALYZE log_partitions`, realOrders, partitions))
	for _, statement := range db.column(t, `
		SELECT format('INSERT INTO %1$I (partition_id, %2$s) SELECT copy.id, %3$s FROM log_partitions copy
		                 JOIN log_partitions original ON original.number = mod(copy.number, %4$s)
		                 JOIN %1$I t ON t.partition_id = original.id WHERE copy.number >= %4$s ORDER BY copy.id', table_name,
		              string_agg(quote_ident(column_name), ', ') FILTER (WHERE column_name <> 'partition_id'),
		              string_agg('t.' || quote_ident(column_name), ', ') FILTER (WHERE column_name <> 'partition_id'), `+strconv.Itoa(realOrders)+`)
		  FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
		 WHERE table_schema = current_schema() AND table_type = 'BASE TABLE' AND is_identity = 'NO'
		 GROUP BY table_name HAVING bool_or(column_name = 'partition_id') ORDER BY table_name`) {
		db.exec(t, statement)
	}
}

func TestUpgradeWithAPartitionPerOrder(t *testing.T) {
	t.Parallel()
	partitions, err := strconv.Atoi(cmp.Or(os.Getenv("UPGRADE_PARTITIONS"), "3000"))
	if err != nil || partitions <= 1000 {
		t.Fatalf("UPGRADE_PARTITIONS must be a number above 1000, not %q", os.Getenv("UPGRADE_PARTITIONS"))
	}
	_, err = currentBinary() // before the load starts
	check(t, err)
	released, db := releases[2], externalDatabase(t) // 0.3.0
	cfg := broker.Config{DatabaseURL: db.url}
	o := storeOrders(t, start(t, released.binary, cfg), db, partitions)
	last := time.Now()
	passed := func(step string) {
		t.Helper()
		t.Logf("%s: %.1f s", step, time.Since(last).Seconds())
		last = time.Now()
	}

	old := start(t, released.binary, cfg)
	oldLoad := o.startLoad(t, "old", old)
	oldLoad.advance(t, 10)
	oldLoad.stop(t)
	check(t, old.Stop(timeout))
	passed("10 orders at the released broker")
	current := start(t, currentBinary, cfg)
	passed("the migration and the new broker's start")
	newLoad := o.startLoad(t, "new", current)
	newLoad.advance(t, 20)
	newLoad.stop(t)
	passed("20 orders at the new broker")

	awaitCheckpoints := func(want string) {
		t.Helper()
		poll.Within(10*time.Minute).Until(t, "the checkpoints to pass the old partitions", func() bool {
			return db.column(t, `SELECT count(*)::text FROM group_checkpoints WHERE scan_from IS NULL`)[0] == want
		})
	}
	awaitCheckpoints("1") // the resting group gets its own when it pops
	passed("the first checkpoint")
	check(t, o.push(t.Context(), current, orderName(partitions-50), "shipped"))
	left := len(o.pending)
	o.drain(t, current)
	passed(fmt.Sprint("the last ", left, " deliveries"))
	awaitCheckpoints("2")
	for _, partition := range []string{orderName(partitions - 1), "old-0", "new-0"} {
		equal(t, "a repeated push to "+partition, at(current.call(t, "POST /api/v1/push", orderBody(partition, "created")), 0, "status"), "duplicate")
	}
	// Every message was delivered or is a finished copy, so an equal count leaves no room for a second one.
	equal(t, "partitions and messages", db.column(t, `SELECT count(*) || ' ' || sum(end_offset) FROM partition_info`)[0],
		fmt.Sprint(int64(partitions)+oldLoad.rounds.Load()+newLoad.rounds.Load(), o.stored))
	wantNoSQLErrors(t, current)
}
