package reader

import (
	"reflect"
	"testing"
	"time"
)

func TestNotificationsCarryAMessageOfAnySize(t *testing.T) {
	t.Parallel()
	for _, n := range []int64{1, 148, 149, 298, 299, 300, 1000} {
		sent, got := message{written: map[int64][]int64{}}, message{written: map[int64][]int64{}}
		for i := int64(1); i <= n; i++ {
			sent.written[5000], sent.written[i], sent.requests = append(sent.written[5000], i), []int64{n + i}, append(sent.requests, i)
		}
		for _, numbers := range sent.encode() {
			if len(numbers) > numbersMax {
				t.Errorf("a notification has %d numbers", len(numbers))
			}
			part := decode(numbers)
			got.requests = append(got.requests, part.requests...)
			for queue, partitions := range part.written {
				got.written[queue] = append(got.written[queue], partitions...)
			}
		}
		if !reflect.DeepEqual(got, sent) {
			t.Errorf("with %d ids, %v arrived as %v", n, sent, got)
		}
	}
}

func TestHintWithoutPartitionsNamesWholeQueues(t *testing.T) {
	t.Parallel()
	if got, want := decode([]int64{7, 9}), (message{written: map[int64][]int64{7: nil, 9: nil}}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyQuietAndRequestedQueuesAreUrgent(t *testing.T) {
	t.Parallel()
	b, now := newBacklog(), time.Unix(1000, 0)
	write := func(after time.Duration, want bool, why string) {
		t.Helper()
		now = now.Add(after)
		if got := b.written(1, 10, now); got != want {
			t.Errorf("%s: urgent is %v", why, got)
		}
		if got := b.take(now).written; !reflect.DeepEqual(got, map[int64][]int64{1: {10}}) {
			t.Errorf("%s: the hint names %v", why, got)
		}
	}
	write(0, true, "the first write")
	write(requestEvery/2, true, "a request may be on its way")
	write(requestEvery, false, "nobody has requested it")
	b.requested([]int64{2}, now)
	write(0, false, "another queue was requested")
	b.requested([]int64{1}, now)
	for range requestedFor/time.Second - 1 {
		write(time.Second, true, "requested")
	}
	write(time.Second, false, "the request has expired")
	write(quietAfter, true, "the queue was quiet")
	if m := b.take(now.Add(quietAfter)); m.encode() != nil || len(b.queues) > 0 {
		t.Errorf("an idle broker sends %v and keeps %v", m, b.queues)
	}
}

func TestRequestsAreRenewedOnceASecond(t *testing.T) {
	t.Parallel()
	b, sent := newBacklog(), 0
	for ms := range int64(3000) {
		b.request([]int64{1}, time.UnixMilli(ms))
		sent += len(b.take(time.UnixMilli(ms)).requests)
	}
	if sent != 3 {
		t.Errorf("%d requests in 3 s, want 3", sent)
	}
}
