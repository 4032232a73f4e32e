//go:build long

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"
)

const scopePartitions = 4

// queueScope writes the same ids to different partitions of a topic with dedupScope=queue, at both brokers
// and from SQL and timers at once.
type queueScope struct {
	*idTopic
	rounds int
}

func startQueueScope(s *scenario) workload {
	q := &queueScope{idTopic: s.createIDTopic("queue-scope", scopePartitions, fields{"queen.dedup.scope": "queue"})}
	s.write(800*time.Millisecond, q.race)
	return workload{check: q.check, progress: func() int { return q.leastAcks("HTTP", "Kafka", "SQL", "timer") }}
}

// race gives all writers two new ids and a recent one. Each also gets an id of its own, because SQL and
// timers lose most races.
func (q *queueScope) race(r *rand.Rand) error {
	q.rounds++
	writers := []writePath{q.overHTTP, q.overKafka, q.overEither(r.IntN(2)), q.byTimer, q.fromSQL}
	name := func(round, n int) string { return fmt.Sprint(round, "-", n) }
	resent, first := name(max(0, q.rounds-1-r.IntN(4)), r.IntN(2+len(writers))), r.IntN(2)
	var wg sync.WaitGroup
	for i, write := range writers {
		ids := []string{name(q.rounds, 0), name(q.rounds, 1), name(q.rounds, 2+i), resent}
		var writes []idWrite
		for j, partition := range r.Perm(scopePartitions) {
			writes = append(writes, q.newWrite(ids[j], int32(partition)))
		}
		wg.Go(func() { write(q.site.Nodes[(first+i)%2], writes...) })
	}
	wg.Wait()
	return nil
}

func (q *queueScope) fromSQL(_ *Node, writes ...idWrite) {
	var statements string // one query is one transaction
	for _, w := range writes {
		statements += fmt.Sprintf(`SELECT queen.push('%s', '%s'::json, partition_name => '%d', headers => '{"id": "%s"}');`, q.name, w.value, w.partition, w.id)
	}
	ctx, cancel := context.WithTimeout(q.ctx, requestTimeout)
	defer cancel()
	conn, err := q.site.connect(ctx)
	if err != nil {
		return
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, statements)
	q.addDeferred("SQL", writes, err)
}

func (q *queueScope) byTimer(n *Node, writes ...idWrite) {
	var operations []fields
	for _, w := range writes {
		op := q.item(w)
		op["op"], op["timerKey"], op["delayMs"], op["data"] = "schedule", w.value, 0, op["payload"]
		delete(op, "payload")
		operations = append(operations, op)
	}
	q.addDeferred("timer", writes, callJSON(q.ctx, http.MethodPost, n, "timers", fields{"operations": operations}, nil))
}

// addDeferred records writes that a broker stores after the response.
func (q *queueScope) addDeferred(path string, writes []idWrite, err error) {
	for i := 0; err == nil && i < len(writes); i++ {
		writes[i].outcome = accepted
	}
	q.add(path, writes...)
}

func (q *queueScope) check() (string, error) {
	if err := q.eventually(func() error {
		n, err := q.queryInt(`SELECT (SELECT count(*) FROM queen.outbox_backlog) + (SELECT count(*) FROM queen.timer_info WHERE queue <> $1)`, repeatingQueue)
		if n > 0 {
			return errors.New("SQL pushes or timers are still pending")
		}
		return err
	}); err != nil {
		return "", err
	}
	copies, err := q.copies()
	if err != nil {
		return "", err
	}
	dropped, found := checkStoredOnce(q.writes, copies)
	moved := len(slices.DeleteFunc(slices.Clone(q.writes), func(w idWrite) bool {
		return w.outcome != Duplicate || w.named.Partition == fmt.Sprint(w.partition)
	}))
	summary := fmt.Sprintf("%d ids, %d duplicates, %d responses named another partition; requests %v", len(copies), dropped, moved, q.acks)
	return summary, errors.Join(violations(found), showsLittle(summary, dropped, moved))
}
