package chaos

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"
)

const ordersQueue = "per-order"

// orderEvents are the ids of each order's messages. They repeat, because each partition has its own ids.
var orderEvents = []string{"created", "paid"}

// orders gives each order a new partition, in a queue so large that brokers look partitions up on
// demand and groups have checkpoints. Each message must be stored once, and reach both kinds of group.
type orders struct {
	*scenario

	mu       sync.Mutex
	pushed   int                          // guarded by mu: complete orders
	received map[string]map[position]bool // guarded by mu: by group
}

func startOrders(s *scenario) workload {
	w := &orders{scenario: s, received: map[string]map[position]bool{"ordered": {}, "unordered": {}}}
	s.must(s.call(http.MethodPost, "configure", fields{"queue": ordersQueue, "options": fields{"dedupWindowSeconds": 86400}}, nil))
	s.must(s.exec(`SELECT queen.partitions_ensure_2('` + ordersQueue + `', ARRAY(SELECT 'idle-' || generate_series(1, 1000)))`))
	s.write(300*time.Millisecond, w.pushOrder)
	for group := range w.received {
		s.consume(400*time.Millisecond, func(*rand.Rand) error { return w.work(group) })
	}
	return workload{progress: w.slowest, check: w.check}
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
	w.mu.Lock()
	for _, m := range got {
		if group == "ordered" && m.Offset > 0 && !w.received[group][position{m.Partition, m.Offset - 1}] {
			err = fmt.Errorf("the ordered group got %v before the previous message", m.position)
		}
		w.received[group][m.position] = true
	}
	w.mu.Unlock()
	if err != nil {
		return err
	}
	return w.ack("completed", got)
}

// slowest returns the number of messages that the slower group has received.
func (w *orders) slowest() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return min(len(w.received["ordered"]), len(w.received["unordered"]))
}

func (w *orders) check() (string, error) {
	want := w.pushed * len(orderEvents)
	if stored := w.written(ordersQueue)(); stored != want {
		return "", fmt.Errorf("%d messages are stored, want %d", stored, want)
	}
	return fmt.Sprint(w.pushed, " orders"), w.eventually(func() error {
		if got := w.slowest(); got != want {
			return fmt.Errorf("a group has received %d of %d messages", got, want)
		}
		return nil
	})
}
