//go:build release

package httpapi

import (
	"encoding/json"
	"strings"
	"testing"

	"queenmq/queen/api"
)

func TestOneMessageWithMoreDeadLettersThanAPage(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.deadLetters("q", "g&ordered=false", 1)
	s.send("", "POST resources/queues/q/purge", 200) // so that new groups start after the message
	s.stored(`WITH groups AS (INSERT INTO subscriptions SELECT q.id, 'g' || n, '-infinity', 'unordered' FROM queues q, generate_series(1, 1002) n)
		INSERT INTO dead_letters (queue_id, partition_id, group_name, record_offset, segment_end, failures, reason, died_at)
		SELECT queue_id, partition_id, 'g' || n, 0, segment_end, 0, '', died_at FROM dead_letters, generate_series(1, 1002) n RETURNING ''`)
	var got api.Replay
	s.must(json.Unmarshal([]byte(s.send("", `POST messages/1/m0/retry {"toGroup":true}`, 200)), &got))
	if got.Remaining == nil || *got.Remaining < 3 || got.Replayed+*got.Remaining != 1003 {
		t.Errorf("%d of 1003 replayed, but the response says that %v remain", got.Replayed, got.Remaining)
	}

	s.send("", "POST resources/queues/q/purge", 200) // they are all dead letters again
	if got := s.send("", "DELETE dlq?queue=q", 200); !strings.Contains(got, `"deleted":1003`) {
		t.Errorf("purging the dead letters: %s", got)
	}
}
