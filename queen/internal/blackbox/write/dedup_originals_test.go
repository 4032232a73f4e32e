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

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// In a compacted topic, the broker reads the log to report the message id of each duplicate's original.
func TestALargeResendToACompactedTopicEnds(t *testing.T) {
	t.Parallel()
	const messages, perPush = 3000, 100
	db := storetest.Isolated(t)
	first := enginetest.Open(t, db)
	enginetest.CompactedTopic(t, first, "prices", headerIDs)
	var updates []queentype.Message
	noise := rand.NewChaCha8([32]byte{})
	var stored []queentype.Pushed
	for i := range messages { // each odd update overwrites the one before it
		value := make([]byte, 1000)
		_, _ = noise.Read(value)
		updates = append(updates, queentype.Message{
			Queue: "prices", Key: fmt.Append(nil, i/2), Value: value, Headers: []queentype.Header{{Key: "id", Value: fmt.Append(nil, i)}},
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

	var readsFail atomic.Bool
	var reads atomic.Int64
	var scan atomic.Value
	statementName := regexp.MustCompile(`stmtcache_\w+`)
	e := enginetest.Open(t, storetest.Intercept(t, db, func(request []byte) bool {
		name := statementName.FindString(string(request))
		if bytes.Contains(request, []byte("aborted_transactions($1, w.base_offset")) { // prepares segment_scan
			scan.Store(name)
			return true
		}
		if name != scan.Load() {
			return true
		}
		reads.Add(1)
		return !readsFail.Load()
	}))
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // only ends a hang; the count of reads is the measure
	defer cancel()
	for _, fail := range []bool{false, true} {
		readsFail.Store(fail)
		for i, got := range e.Push(ctx, updates) {
			want := stored[i]
			if want.Offset%2 == 0 && !fail {
				want.MessageID = uuid.Nil
			}
			if got.Status != queentype.Duplicate || got.Offset != want.Offset || got.MessageID != want.MessageID {
				t.Fatalf("reads fail: %t; got %+v, want a duplicate of %+v", fail, got, want)
			}
		}
		if n := reads.Swap(0); n == 0 || n > messages/20 {
			t.Errorf("reads fail: %t; %d duplicates took %d reads", fail, messages, n)
		}
	}
}
