//go:build long

package consume_test

import (
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

func TestAGroupThatASeekCreatesHasItsTopicsOrder(t *testing.T) {
	t.Parallel()
	order := func(q topic) []any {
		count, err := q.CountQueue(q.T.Context(), q.name)
		q.Must(err)
		return []any{count.Groups[0].Kind, count.Groups[0].KeyOrder}
	}
	afterSeek := func(want string, consume func(topic)) func(topic) {
		return func(q topic) {
			q.merge(queentype.OptionsPatch{Order: new(queentype.OrderKey)})
			q.pushKeyed("abcd", "kkkl")
			q.Must(enginetest.ErrorOf(q.other.Seek(q.T.Context(), q.name, q.name, "0", queentype.SeekTo{Offset: new(int64(1))})))
			q.Want(order(q), "[unordered true]")
			q.Must(q.convertToKeys())
			consume(q)
			q.Want(order(q), want)
		}
	}
	runCases(t, map[string]func(topic){
		"a pop":                     afterSeek("[unordered true]", func(q topic) { q.popAsItIs("b1 d1") }),
		"a pop that names it":       afterSeek("[unordered true]", func(q topic) { q.popByKey(9, "b1 d1") }),
		"a pop for partition order": afterSeek("[ordered false]", func(q topic) { jobs{q, true}.pop(9, "b1 c1 d1") }),
		"a Kafka consumer":          afterSeek("[ordered false]", func(q topic) { q.commitAs(q.name, 2) }),
		"a canceled job": afterSeek("[unordered true]", func(q topic) {
			q.cancel("d")
			q.popAsItIs("b1")
			q.Want(q.outcomes("d"), "[finished:canceled]")
		}),
	})
}
