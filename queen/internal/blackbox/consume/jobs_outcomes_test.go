//go:build long

package consume_test

import (
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

func TestAKafkaCommitIsNotACompletion(t *testing.T) {
	t.Parallel()
	work := func(q topic, want string) {
		q.T.Helper()
		q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, Batch: 1, AutoAck: true}, want)
	}
	runCases(t, map[string]func(topic){
		"workers take over": func(q topic) {
			q.push("0", "abc")
			q.commitAs(q.name, 2)
			q.Want([]any{q.outcomes("ab"), q.rows("outcome_ranges")}, "[[finished:committed finished:committed] 0]")
			work(q, "c1")
			const want = "[finished:committed finished:committed finished:completed]"
			q.Want(q.outcomes("abc"), want)

			q.merge(queentype.OptionsPatch{Order: new(queentype.OrderNone)})
			q.Must(enginetest.ErrorOf(q.ConvertGroup(q.T.Context(), q.name, q.name, queentype.Conversion{})))
			q.Want(q.outcomes("abc"), want)
			q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "0", queentype.SeekTo{Offset: new(int64(1))})))
			work(q, "b1")
			q.Want(q.outcomes("ab"), "[finished:committed finished:completed]")
			q.Must(q.DeleteGroupOffsets(q.T.Context(), queentype.GroupDeletion{Group: q.name, Queue: q.name}))
			q.Want(q.rows("outcome_ranges"), 0)
		},
		"a consumer takes over": func(q topic) {
			q.push("0", "abcd")
			work(q, "a1")
			q.Exec(`INSERT INTO group_records (slot, group_id, key, value) SELECT slot, convert_to($1, 'UTF8'), 1, '' FROM group_slots`, q.name)
			q.commitAs(q.name, 2)
			q.commitAs(q.name, 3)
			q.Exec(`DELETE FROM group_records`)
			work(q, "d1")
			q.Want(q.outcomes("abcd"), "[finished:completed finished:committed finished:committed finished:completed]")
		},
	})
}

func TestAJobThatCompactionReplacedIsNotCompleted(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){"replaced": func(q jobs) {
		q.merge(queentype.OptionsPatch{CleanupCompact: new(true), DedupWindowSeconds: new(3600)})
		q.Exec(`UPDATE queues SET configs = '{"segment.ms": "0"}', dirty_ratio_min = 0 WHERE name = $1`, q.name)
		push := func(ids string) {
			for _, id := range ids {
				m := enginetest.Msg(q.name, "0", string(id), string(id))
				m.Key = []byte("key")
				q.Must(q.Push(q.T.Context(), []queentype.Message{m})[0].Err)
			}
		}
		compact := func() {
			enginetest.CompactNow(q.T, q.Broker)
			q.other.LogCache.InvalidateAll()
		}
		push("a")
		q.Must(q.settle(q.pop(9, "a1"), "a", queentype.AckCompleted))
		push("bcd") // the last segment is not compacted
		compact()
		q.Want(q.outcomes("ab"), "[finished:completed finished:compacted]")
		q.completeAs(q.name, "c1 d1")
		const want = "[finished:completed finished:compacted finished:completed]"
		q.Want(q.outcomes("abc"), want)

		q.Must(q.DeleteGroupOffsets(q.T.Context(), queentype.GroupDeletion{Group: q.name, Queue: q.name}))
		q.Must(q.settle(q.pop(9, "c1 d1"), "cd", queentype.AckCompleted))
		q.Want(q.outcomes("abc"), "[finished:compacted finished:compacted finished:completed]")
	}})
}

func TestAnUnorderedGroupHasItsOwnBatchSize(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){"one": func(q jobs) {
		q.push("0", "ab")
		r := q.popRequest(9)
		r.UnorderedBatch = 1
		q.popWith(r, q.byKind("a1 b1", "a1"))
	}})
}
