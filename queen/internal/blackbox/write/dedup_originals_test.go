package write_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

// In a compacted topic, the broker reads the log to report the message id of each duplicate's original.
func TestALargeResendToACompactedTopicEnds(t *testing.T) {
	t.Parallel()
	const messages, perPush = 3000, 100
	db := storetest.Isolated(t)
	first := enginetest.Open(t, db, enginetest.ManualMaintenance)
	enginetest.CompactedTopic(t, first, "prices", headerIDs)
	var updates []queen.Message
	noise := rand.NewChaCha8([32]byte{})
	var stored []queen.Pushed
	for i := range messages { // each odd update overwrites the one before it
		value := make([]byte, 1000)
		_, _ = noise.Read(value)
		updates = append(updates, queen.Message{
			Queue: "prices", Key: fmt.Append(nil, i/2), Value: value, Headers: []queen.Header{{Key: "id", Value: fmt.Append(nil, i)}},
		})
		if len(updates)%perPush == 0 {
			stored = append(stored, first.Push(t.Context(), updates[len(stored):])...)
		}
	}
	enginetest.AppendPairs(t, first, "prices", enginetest.KeyValue("last", "0"))
	enginetest.CompactNow(t, first)
	rand.Shuffle(messages, func(i, j int) {
		updates[i], updates[j] = updates[j], updates[i]
		stored[i], stored[j] = stored[j], stored[i]
	})

	// Every third read of the log fails, so that no attempt of the write gets through all of them.
	var reads atomic.Int64
	var scan atomic.Value
	statementName := regexp.MustCompile(`stmtcache_\w+`)
	e := enginetest.Open(t, storetest.Intercept(t, db, func(request []byte) bool {
		name := statementName.FindString(string(request))
		if bytes.Contains(request, []byte("aborted_transactions($1, w.base_offset")) { // prepares segment_scan
			scan.Store(name)
			return true
		}
		return name != scan.Load() || reads.Add(1)%3 != 0
	}), enginetest.ManualMaintenance)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for i, got := range e.Push(ctx, updates) {
		want := stored[i]
		if want.Offset%2 == 0 {
			want.MessageID = uuid.Nil
		}
		if got.Status != queen.Duplicate || got.Offset != want.Offset || got.MessageID != want.MessageID {
			t.Fatalf("got %+v, want a duplicate of %+v", got, want)
		}
	}
	if n := reads.Load(); n < 3 || n > messages/20 {
		t.Errorf("%d duplicates took %d reads", messages, n)
	}
}
