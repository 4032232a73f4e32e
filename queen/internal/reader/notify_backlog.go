package reader

import (
	"maps"
	"time"
)

// A broker that gets a hint for one of its readers requests the queue, which makes that queue's hints
// urgent. So are those of a queue that was quiet, until a request has had time to arrive.
const (
	requestEvery = time.Second
	quietAfter   = 5 * time.Second
	requestedFor = time.Minute
)

// backlog holds what is still to be sent, and decides which writes are urgent. It has no clock.
type backlog struct {
	partitions map[int64]int64 // the queue of each written partition
	requests   []int64
	queues     map[int64]activity
	prunedAt   time.Time
}

// activity is the recent history of a queue at this broker.
type activity struct{ writtenAt, urgentUntil, requestSentAt time.Time }

func newBacklog() backlog {
	return backlog{partitions: map[int64]int64{}, queues: map[int64]activity{}}
}

// written adds a write of this broker, and reports whether to send it at once.
func (b *backlog) written(queue, partition int64, now time.Time) (urgent bool) {
	a := b.queues[queue]
	if now.Sub(a.writtenAt) >= quietAfter {
		a.urgentUntil = now.Add(requestEvery)
	}
	a.writtenAt = now
	b.queues[queue], b.partitions[partition] = a, queue
	return now.Before(a.urgentUntil)
}

// request adds this broker's requests, unless they were sent recently.
func (b *backlog) request(queues []int64, now time.Time) {
	for _, queue := range queues {
		if a := b.queues[queue]; now.Sub(a.requestSentAt) >= requestEvery {
			a.requestSentAt = now
			b.queues[queue], b.requests = a, append(b.requests, queue)
		}
	}
}

// requested records another broker's requests.
func (b *backlog) requested(queues []int64, now time.Time) {
	for _, queue := range queues {
		if a, known := b.queues[queue]; known {
			a.urgentUntil = now.Add(requestedFor)
			b.queues[queue] = a
		}
	}
}

// take removes and returns all that is to be sent.
func (b *backlog) take(now time.Time) message {
	m := message{written: map[int64][]int64{}, requests: b.requests}
	for partition, queue := range b.partitions {
		m.written[queue] = append(m.written[queue], partition)
	}
	b.partitions, b.requests = map[int64]int64{}, nil
	if now.Sub(b.prunedAt) >= quietAfter {
		b.prunedAt = now
		maps.DeleteFunc(b.queues, func(_ int64, a activity) bool {
			return now.Sub(a.writtenAt) >= quietAfter && now.Sub(a.requestSentAt) >= requestEvery
		})
	}
	return m
}
