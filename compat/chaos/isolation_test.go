//go:build long

package chaos

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These checks make partition 0 of a new topic fail while the workloads run. Partition 1 must
// keep working, and partition 0 must lose nothing.

// checkLockedPartition writes by push, Produce, timer and outbox while a transaction locks
// partition 0.
func (s *scenario) checkLockedPartition(topic string) error {
	s.createTopic(topic, 2, fields{"queen.dedup.window.seconds": "3600"}, nil)
	conn, err := s.site.connect(s.ctx)
	if err != nil {
		return err
	}
	var writes sync.WaitGroup
	defer writes.Wait()
	defer conn.Close(s.ctx)
	if _, err := conn.Exec(s.ctx, `BEGIN; SELECT FROM queen.log_partitions p JOIN queen.queues q ON q.id = p.queue_id
		WHERE q.name = '`+topic+`' AND p.number = 0 FOR NO KEY UPDATE OF p`); err != nil {
		return err
	}
	const ways = 4
	for number := range int32(2) {
		name, producer := fmt.Sprint(number), s.kafka(kgo.RecordPartitioner(kgo.ManualPartitioner()))
		s.must(s.call(http.MethodPost, "timers", timerOf(topic, name, "timer-"+name, 0), nil),
			s.exec(fmt.Sprintf(`SELECT queen.push('%s', to_json(1), partition_name => '%s')`, topic, name)))
		writes.Go(func() { s.report("push", s.call(http.MethodPost, "push", pushOf(topic, name, "pushed"), nil)) })
		writes.Go(func() {
			s.report("produce", produceUntilKilled(s.ctx, producer, &kgo.Record{Topic: topic, Partition: number}))
		})
	}
	await := func(want int) error {
		return s.eventually(func() error {
			if got := s.written(topic)(); got != want {
				return fmt.Errorf("%d messages are stored, want %d", got, want)
			}
			return nil
		})
	}
	return errors.Join(await(ways), conn.Close(s.ctx), await(2*ways))
}

// promptly is shorter than the object store's timeouts, so a reader that waits for the hung object
// can never finish within it. Any other reader gets many attempts, however busy the machine is.
const promptly = 3 * time.Second

// checkUnreadablePartition reads through every API while the object store hangs on partition 0's
// object.
func (s *scenario) checkUnreadablePartition(prefix string) error {
	writer, reader := s.site.Nodes[0], s.site.Nodes[1] // only the writer has the message in its cache
	var topic string
	defer s.bucket.unreadable.Store(nil)
	attempts, r := 0, s.random()
	err := s.eventually(func() error { // for a while after a failed upload, a broker writes to PostgreSQL
		wait(s.ctx, r, time.Second)
		attempts++
		topic = fmt.Sprint(prefix, "-", attempts)
		return s.createUnreadableTopic(writer, topic)
	})
	if err != nil {
		return err
	}
	readers := s.readersAt(reader, topic)
	var pushes atomic.Int64
	delayed := s.eachEventually(readers, func(read readFunc) error {
		fresh, err := s.push(topic, "1", fmt.Sprint("fresh-", pushes.Add(1))) // a batch ends before a repeated id
		if err != nil {
			return err
		}
		// On a busy machine, a read's wait can end before its broker has heard of the message.
		began, delivered := time.Now(), false
		for !delivered && time.Since(began) <= promptly {
			delivered = read()[fresh]
		}
		if took := time.Since(began); !delivered || took > promptly {
			return fmt.Errorf("partition 1 waits for partition 0: the last attempt took %s, and delivered the new message: %t", took, delivered)
		}
		return nil
	})
	s.bucket.unreadable.Store(nil)
	if s.bucket.hung.Load() == 0 {
		return errors.New("no read of the object hung")
	}
	return errors.Join(delayed, s.eachEventually(readers, func(read readFunc) error {
		if !read()[position{"0", 0}] {
			return errors.New("partition 0 is not delivered after the fault")
		}
		return nil
	}))
}

// createUnreadableTopic writes a message to partition 0 of a new topic, and makes reads of its object hang.
// It does not wait for the message to be offloaded, which can take minutes on a busy machine.
func (s *scenario) createUnreadableTopic(writer *Node, topic string) error {
	const deliveriesMax = 2
	s.createTopic(topic, 2, fields{"queen.storage": "direct"}, fields{"maxDeliveries": deliveriesMax})
	s.configureShareGroup(topic, deliveriesMax, time.Second)
	text := "text of " + topic + strings.Repeat(".", directBytesMin)
	s.bucket.hung.Store(0)
	s.bucket.unreadable.Store(&text)
	// A push would be forwarded to the other broker, and a compressed batch would be too small for an object.
	record := &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, "%q", text)}
	if err := writer.produceOnce(s.ctx, []*kgo.Record{record}, kgo.ProducerBatchCompression(kgo.NoCompression())); err != nil {
		return err
	}
	references, err := s.queryInt(`SELECT count(*) FROM queen.object_references r JOIN queen.log_partitions p ON p.id = r.partition_id
		JOIN queen.queues q ON q.id = p.queue_id WHERE q.name = $1`, topic)
	if err == nil && references == 0 {
		return fmt.Errorf("the message of %s was not written directly to the object store", topic)
	}
	return err
}

// readFunc makes one request for both partitions, and returns the messages that it delivered.
type readFunc func() map[position]bool

func (s *scenario) readersAt(n *Node, topic string) map[string]readFunc {
	member := s.newShareConsumer(topic, "member", topic, 2, kgo.SeedBrokers(n.Kafka.Addr()))
	fetcher := s.kafka(kgo.SeedBrokers(n.Kafka.Addr())).SeedBrokers()[0]
	readers := map[string]readFunc{
		"ShareFetch": func() map[position]bool {
			got := map[position]bool{}
			for _, j := range member.acceptAndFetch(s.ctx) {
				got[position{fmt.Sprint(j.Partition), j.Offset}] = true
			}
			return got
		},
		"Fetch": func() map[position]bool {
			got, req := map[position]bool{}, kmsg.NewPtrFetchRequest()
			req.MaxWaitMillis, req.MinBytes, req.Topics = 500, 1, []kmsg.FetchRequestTopic{{Topic: topic, TopicID: member.topicID}}
			for number := range int32(2) {
				p := kmsg.NewFetchRequestTopicPartition()
				p.Partition, p.PartitionMaxBytes = number, 1<<20
				req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
			}
			resp, err := req.RequestWith(s.ctx, fetcher)
			if err != nil || len(resp.Topics) == 0 {
				return nil
			}
			for _, p := range resp.Topics[0].Partitions {
				fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &p, kgo.DefaultDecompressor(), nil)
				for _, r := range fetched.Records {
					got[position{fmt.Sprint(p.Partition), r.Offset}] = true
				}
			}
			return got
		},
		"HTTP fetch": func() map[position]bool {
			got := map[position]bool{}
			reads, _ := fetchNext(s.ctx, n, []fetchEntry{{Queue: topic}, {Queue: topic, Partition: 1}})
			for _, r := range reads {
				got[position{strings.TrimPrefix(r.Partition, topic+"/"), r.Offset}] = true
			}
			return got
		},
	}
	for group, query := range httpGroups {
		got := map[position]bool{} // of all pops, because a busy broker may forward one to the writer's cache
		readers[group+" pop"] = func() map[position]bool {
			var popped struct{ Messages []received }
			_ = callJSON(s.ctx, http.MethodPost, n, popPath(topic, group, query)+"&leaseSeconds=1", nil, &popped) // shorter than the hang
			for _, m := range popped.Messages {
				got[m.position] = true
			}
			s.report("ack", s.ack("completed", popped.Messages))
			return got
		}
	}
	return readers
}

// eachEventually repeats a check for all readers at once, until it has passed for each.
func (s *scenario) eachEventually(readers map[string]readFunc, check func(readFunc) error) (all error) {
	errs := make(chan error)
	for name, read := range readers {
		go func() {
			err := s.eventually(func() error { return check(read) })
			if err != nil {
				err = fmt.Errorf("%s: %w", name, err)
			}
			errs <- err
		}()
	}
	for range readers {
		all = errors.Join(all, <-errs)
	}
	return all
}
