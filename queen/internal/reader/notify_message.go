package reader

import "slices"

// message is what one broker tells the others.
type message struct {
	written  map[int64][]int64 // partition ids by queue; none stands for any
	requests []int64           // the queues whose hints the sender wants at once
}

// A notification is a list of numbers. Each queue's id is followed by the negated ids of its written
// partitions, and requestsFollow by the negated ids of requested queues.
const (
	requestsFollow = 0
	numbersMax     = 300 // the limit of store.DB.SendHint
)

// encode returns the notifications that carry m.
func (m message) encode() (payloads [][]int64) {
	add := func(head int64, ids []int64) {
		for chunk := range slices.Chunk(ids, numbersMax-1) {
			if len(payloads) == 0 || len(payloads[len(payloads)-1])+len(chunk) >= numbersMax {
				payloads = append(payloads, nil)
			}
			last := &payloads[len(payloads)-1]
			*last = append(*last, head)
			for _, id := range chunk {
				*last = append(*last, -id)
			}
		}
	}
	for queue, partitions := range m.written {
		add(queue, partitions)
	}
	add(requestsFollow, m.requests)
	return payloads
}

// decode accepts any list, because any role may notify.
func decode(numbers []int64) message {
	m, head := message{written: map[int64][]int64{}}, int64(requestsFollow)
	for _, n := range numbers {
		switch {
		case n > 0:
			head, m.written[n] = n, nil
		case n == requestsFollow:
			head = n
		case head == requestsFollow:
			m.requests = append(m.requests, -n)
		default:
			m.written[head] = append(m.written[head], -n)
		}
	}
	return m
}
