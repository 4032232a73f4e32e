//go:build long

package consume_test

import (
	"errors"
	"strings"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestPopCannotStartAnUnorderedGroupInAQueueWithOrderByKey(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.PushOne(t, e, "q", "a")
	enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: "older", Order: "none", Batch: 1})
	if _, err := e.Configure(t.Context(), "q", queentype.OptionsPatch{Merge: true, Converting: true, Order: new(queentype.OrderKey)}); err != nil {
		t.Fatal(err)
	}
	for _, group := range []string{"", "workers"} {
		_, err := e.Pop(t.Context(), queentype.PopRequest{Queue: "q", Group: group, Order: "none", Batch: 1})
		if !errors.Is(err, queentype.ErrGroupType) || !strings.Contains(err.Error(), "remove --unordered") {
			t.Errorf("group %q: %v", group, err)
		}
		enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: group, Order: "key", Batch: 1})
	}
	enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: "stricter", Order: "partition", Batch: 1})
	enginetest.PushOne(t, e, "q", "b")
	enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: "older", Order: "none", Batch: 1})
}
