//go:build long

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// startCompaction updates and deletes keys of a compacted topic. A group in retentionGroups
// completes or dead-letters the updates, and the dead letters are replayed. The topic must
// end with the last value of each key.
func startCompaction(s *scenario) workload {
	const topic, group = "compacted", "table"
	s.createTopic(topic, 2, fields{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "max.compaction.lag.ms": "1000", "delete.retention.ms": "5000"},
		fields{"retentionGroups": []string{group}, "workerGroups": []string{group}})
	producer, want, version := s.kafka(kgo.MetadataMaxAge(2*time.Second)), map[string]string{}, 0
	s.write(200*time.Millisecond, func(r *rand.Rand) error {
		var records []*kgo.Record
		for range 1 + r.IntN(8) {
			version++
			// Some keys change often, and some never again.
			record := &kgo.Record{Topic: topic, Key: fmt.Append(nil, "key-", r.IntN(1<<r.IntN(12)))}
			if r.IntN(10) > 0 {
				record.Value = []byte(strconv.Itoa(version))
			}
			records, want[string(record.Key)] = append(records, record), string(record.Value)
		}
		return produceUntilKilled(s.ctx, producer, records...)
	})
	var batches atomic.Int64
	s.write(300*time.Millisecond, func(r *rand.Rand) error {
		messages, err := s.pop(topic, group, "")
		if err != nil || len(messages) == 0 {
			return err
		}
		batches.Add(1)
		rejected := r.IntN(2)
		return errors.Join(s.ack("dlq", messages[:rejected]), s.ack("completed", messages[rejected:]))
	})
	s.write(3*time.Second, func(*rand.Rand) error { return s.call(http.MethodPost, "dlq/replay", fields{"queue": topic}, nil) })

	return workload{progress: func() int { return int(batches.Load()) }, check: func() (string, error) {
		var records []*kgo.Record
		err := s.eventually(func() (err error) {
			records, err = s.readTopics(topic)
			if err == nil && len(records) >= version {
				err = errors.New("nothing was compacted")
			}
			return err
		})
		got := map[string]string{}
		for _, r := range records {
			got[string(r.Key)] = string(r.Value)
		}
		var found []string
		for key := range want {
			if got[key] != want[key] {
				found = append(found, fmt.Sprintf("%s is %q, but was last set to %q", key, got[key], want[key]))
			}
		}
		return fmt.Sprintf("%d updates of %d keys left %d records", version, len(want), len(records)), errors.Join(err, violations(found))
	}}
}
