//go:build long

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// resentUpdates updates the keys of a compacted topic with a header source, and resends old updates beside
// that. An update's value is a version, which must never decrease for its key.
type resentUpdates struct {
	*idTopic

	versions sync.Mutex // guards the fields below
	latest   map[string]idWrite
	old      []idWrite // were stored, and then overwritten
}

func startResentUpdates(s *scenario) workload {
	u := &resentUpdates{latest: map[string]idWrite{}, idTopic: s.createIDTopic("compacted-ids", 2,
		fields{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "max.compaction.lag.ms": "1000"})}
	s.write(600*time.Millisecond, u.update)
	resends := 0
	s.write(500*time.Millisecond, func(r *rand.Rand) error {
		if old := u.overwritten(); len(old) > 0 {
			w := old[r.IntN(len(old))]
			resends++
			u.overEither(resends)(s.anyNode(r), w)
		}
		return nil
	})
	// Later updates and compaction would hide most damage from the final check.
	read := map[string]int{}
	u.follow(func(r *kgo.Record) error {
		version, err := strconv.Atoi(string(r.Value))
		if before := read[string(r.Key)]; version <= before {
			return fmt.Errorf("%s: version %d of %s follows version %d, at %v", u.name, version, r.Key, before, placeOf(r))
		}
		read[string(r.Key)] = version
		return err
	})
	return workload{check: u.check, progress: func() int { return u.leastAcks("HTTP", "Kafka") }}
}

// update retries until its updates are stored. Some keys change often, and some never again.
func (u *resentUpdates) update(r *rand.Rand) error {
	var writes []idWrite
	for _, key := range []int32{0, r.Int32N(8), r.Int32N(256)} {
		w := u.newWrite("", key%2)
		w.id, w.key = "update-"+w.value, fmt.Append(nil, "key-", key)
		writes = append(writes, w)
	}
	if err := u.pushAll(writes); err != nil {
		return err
	}
	u.versions.Lock()
	defer u.versions.Unlock()
	for _, w := range writes {
		if before, ok := u.latest[string(w.key)]; ok {
			u.old = append(u.old, before)
		}
		u.latest[string(w.key)] = w
	}
	return nil
}

func (u *resentUpdates) pushAll(writes []idWrite) error {
	var items []fields
	for _, w := range writes {
		items = append(items, u.item(w))
	}
	_, err := u.pushItems(items)
	return err
}

func (u *resentUpdates) overwritten() []idWrite {
	u.versions.Lock()
	defer u.versions.Unlock()
	return u.old
}

// check waits for compaction, resends updates that it has removed, and compares the last value of each key.
func (u *resentUpdates) check() (string, error) {
	var removed []idWrite
	if err := u.eventually(func() error {
		copies, err := u.copies()
		removed = slices.DeleteFunc(slices.Clone(u.old), func(w idWrite) bool { return len(copies[w.id]) > 0 })
		if err == nil && len(removed) == 0 {
			return errors.New("nothing was compacted")
		}
		return err
	}); err != nil {
		return "", err
	}
	pushErr := u.pushAll(removed[:min(len(removed), 500)])
	records, err := u.readTopics(u.name)
	got := map[string]string{}
	for _, r := range records {
		got[string(r.Key)] = string(r.Value)
	}
	var found []string
	for key, w := range u.latest {
		if got[key] != w.value {
			found = append(found, fmt.Sprintf("%s is %q, but was last set to %q", key, got[key], w.value))
		}
	}
	summary := fmt.Sprintf("%d keys, %d updates overwritten and %d of them compacted; resends %v", len(u.latest), len(u.old), len(removed), u.acks)
	return summary, errors.Join(pushErr, err, violations(found), showsLittle(summary, u.leastAcks("HTTP", "Kafka")))
}
