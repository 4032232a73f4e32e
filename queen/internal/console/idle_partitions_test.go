//go:build long

package console

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestPagesSkipDeletedPartitions(t *testing.T) {
	t.Parallel()
	const deleted, kept = 70, 60
	s := newSite(t, storetest.Isolated(t))
	must(s.engine.Configure(t.Context(), "orders", queentype.OptionsPatch{DeleteIdlePartitionsSeconds: new(900)}))
	var messages []queentype.Message
	for i := range deleted + kept {
		messages = append(messages, enginetest.Msg("orders", fmt.Sprintf("order-%03d", i), "id", fmt.Sprintf(`"value-%03d"`, i)))
	}
	// The partitions of one push are written in any order, and the first page shows only those written last.
	s.push(messages[:len(messages)-1]...)
	s.push(messages[len(messages)-1])
	must(s.engine.Pop(t.Context(), queentype.PopRequest{Queue: "orders", Group: "g", Partition: "order-129"}))
	storetest.NewClock(t, s.db).Advance(24 * time.Hour)
	must(storetest.Pool(t, s.db).Exec(t.Context(), fmt.Sprintf(storetest.SQL(`
		UPDATE log_partitions SET start_offset = 1 WHERE number < %d;
		DELETE FROM log_segments WHERE partition_id IN (SELECT id FROM log_partitions WHERE start_offset = 1);
		SELECT partitions_delete_idle(min(queue_id), array_agg(id), 900) FROM log_partitions`), deleted)))

	v := visit(t, s.url)
	s.broker.StartTasks("catalog")
	poll.Until(t, "the broker knows", func() bool {
		return must(s.engine.Queues(t.Context(), []queentype.QueueRef{{Name: "orders"}}))[0].Queue.FreeNumbers == deleted
	})
	for _, page := range []struct {
		path  string
		pairs []any
	}{{"/topic/partitions", nil}, {"/group", []any{"group", "g"}}} {
		pairs := slices.Concat(page.pairs, []any{"topic", "orders"})
		v.get(page.path, pairs...).want(200, "order-070", "order-119", "of 60").lacks("order-120")
		v.get(page.path, append(pairs, "page", 2)...).want(200, "order-120", "order-129").lacks("order-119")
	}
	newer := v.get("/topic", "topic", "orders").want(200, "60 partitions", "value-129").all(`data-newer="([^"]+)"`)[0]
	v.get("/topic", "topic", "orders", "q", "absent").want(200, "of 60 partitions")
	s.push(enginetest.Msg("orders", "order-119", "later", `"later"`))
	v.do(http.MethodGet, newer, "").want(200, "later").lacks("value-")
	v.get("/topics").want(200, " 60 ").lacks(">130<")

	for path, want := range map[string]string{
		"resources/queues/orders/partitions?limit=1":          `"order-070"`,
		"resources/queues/orders/depth?limit=2":               `"pending":2`,
		"resources/partitions?queue=orders&limit=1&offset=59": `"order-129"`,
	} {
		res, err := http.DefaultClient.Do(must(http.NewRequestWithContext(t.Context(), http.MethodGet, s.url+"/api/v1/"+path, nil)))
		check(err)
		body := must(io.ReadAll(res.Body))
		check(res.Body.Close())
		if !strings.Contains(string(body), want) {
			t.Errorf("%s lacks %s: %s", path, want, body)
		}
	}
}
