//go:build long

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"queenmq/queen/client"
)

const ordersQueue = "per-order"

// orderEvents are the ids of each order's messages. They repeat, because each partition has its own ids.
var orderEvents = []string{"created", "paid"}

// The application records the number of messages of each order, in the transaction that pushes them.
const ordersApplication = `
	CREATE TABLE public.placed_orders (name text PRIMARY KEY, messages integer);
	CREATE FUNCTION public.push_order(name text) RETURNS void LANGUAGE sql AS $$
		INSERT INTO public.placed_orders VALUES (name, 2);
		SELECT queen.push('` + ordersQueue + `', to_json(name), partition_name => name) FROM generate_series(1, 2)
	$$;
	CREATE FUNCTION public.schedule_order(name text) RETURNS void LANGUAGE sql AS $$
		INSERT INTO public.placed_orders VALUES (name, 1);
		SELECT queen.schedule('` + ordersQueue + `', name, to_json(name), now() + random() * interval '1 second', partition_name => name)
	$$`

// orders gives each order a new partition, in a queue so large that brokers look partitions up on
// demand and groups have checkpoints. Orders come over HTTP, from SQL and by timers, while a transaction
// of the application stays open. Each message must be stored once, and reach both kinds of group and a Go worker.
type orders struct {
	*scenario

	mu       sync.Mutex
	pushed   int                          // guarded by mu: complete orders over HTTP
	received map[string]map[position]bool // guarded by mu: by group
}

func startOrders(s *scenario) workload {
	w := &orders{scenario: s, received: map[string]map[position]bool{"ordered": {}, "unordered": {}, "worker": {}}}
	s.must(s.call(http.MethodPost, "configure", fields{"queue": ordersQueue, "options": fields{"dedupWindowSeconds": 86400}}, nil))
	s.must(s.exec(`DO $$ BEGIN EXECUTE format('SELECT queen.%I($1, $2)', (SELECT max(name) FROM queen.schema_files WHERE name ~ '^partitions_ensure_'))
		USING '` + ordersQueue + `', ARRAY(SELECT 'idle-' || generate_series(1, 1000)); END $$`))
	s.write(300*time.Millisecond, w.pushOrder)
	s.must(s.exec(ordersApplication))
	w.startApplication("quick", 100*time.Millisecond)
	w.startApplication("slow", 5*s.longest)
	for group := range httpGroups {
		s.consume(400*time.Millisecond, func(*rand.Rand) error { return w.work(group) })
	}
	w.startWorker()
	return workload{progress: w.slowest, check: w.check}
}

// startApplication places two orders in each transaction, which then stays open for about hold. It so
// commits after later transactions, unless it rolls back or a fault ends it.
func (w *orders) startApplication(name string, hold time.Duration) {
	n := 0
	w.write(time.Second, func(r *rand.Rand) error {
		n++
		if conn, err := w.site.connect(w.input); err == nil {
			defer conn.Close(w.ctx)
			_, err = conn.Exec(w.ctx, fmt.Sprintf(`BEGIN; SELECT public.push_order('%[1]s-sql-%[2]d'), public.schedule_order('%[1]s-timer-%[2]d')`, name, n))
			if err == nil {
				wait(w.input, r, hold)
				_, _ = conn.Exec(w.ctx, []string{"COMMIT", "COMMIT", "COMMIT", "ROLLBACK"}[r.IntN(4)]) // the table has the outcome
			}
		}
		return nil
	})
}

// startWorker starts the only worker of its group. It is never restarted, so it must itself recover from every fault.
func (w *orders) startWorker() {
	cfg := client.WorkerConfig{Queue: ordersQueue, Group: "orders-worker", Concurrency: 4, Lease: lightLease}
	for _, n := range w.site.Nodes {
		cfg.URLs = append(cfg.URLs, n.url())
	}
	handle := func(_ context.Context, job *client.Job) error {
		w.report("orders", w.receive("worker", position{job.Partition, job.Offset}))
		return nil
	}
	w.clients.Go(func() { w.report("the Go worker of the orders", w.runWorker(w.ctx, cfg, handle)) })
}

func (w *orders) pushOrder(*rand.Rand) error {
	for offset, event := range orderEvents {
		at, err := w.push(ordersQueue, fmt.Sprint("order-", w.pushed), event) // only this goroutine changes pushed
		if err != nil {
			return err
		}
		if at.Offset != int64(offset) {
			return fmt.Errorf("%s of order %d has offset %d, want %d", event, w.pushed, at.Offset, offset)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pushed++
	return nil
}

func (w *orders) work(group string) error {
	got, err := w.pop(ordersQueue, "orders-"+group, httpGroups[group]+"&batch=16")
	if err != nil {
		return err
	}
	for _, m := range got {
		if err := w.receive(group, m.position); err != nil {
			return err
		}
	}
	return w.ack("completed", got)
}

func (w *orders) receive(group string, at position) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.received[group][at] = true
	if group != "unordered" && at.Offset > 0 && !w.received[group][position{at.Partition, at.Offset - 1}] {
		return fmt.Errorf("the group %q got %v before the previous message", group, at)
	}
	return nil
}

// slowest returns the number of messages that the slowest group has received.
func (w *orders) slowest() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return min(len(w.received["ordered"]), len(w.received["unordered"]), len(w.received["worker"]))
}

func (w *orders) check() (summary string, _ error) {
	err := w.eventually(func() error {
		// The lock waits for transactions whose client has disconnected.
		if err := w.exec(`BEGIN; LOCK public.placed_orders; COMMIT`); err != nil {
			return err
		}
		placed, err := w.queryInt(`SELECT sum(messages) FROM public.placed_orders`)
		if err != nil {
			return fmt.Errorf("count the application's messages: %w", err)
		}
		summary = fmt.Sprintf("%d orders over HTTP, and %d messages from SQL and timers", w.pushed, placed)
		wrong, err := w.queryInt(`SELECT count(*) FROM public.placed_orders o
			LEFT JOIN queen.partition_info p ON p.queue = $1 AND p.partition_name = o.name WHERE p.end_offset IS DISTINCT FROM o.messages`, ordersQueue)
		if err != nil {
			return err
		}
		want := w.pushed*len(orderEvents) + placed
		if stored := w.written(ordersQueue)(); stored != want || wrong > 0 {
			return fmt.Errorf("%d messages are stored, want %d; %d of the application's orders differ", stored, want, wrong)
		}
		if got := w.slowest(); got != want {
			return fmt.Errorf("a group has received %d of %d messages", got, want)
		}
		return nil
	})
	return summary, err
}
