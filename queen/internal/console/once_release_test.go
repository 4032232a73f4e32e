//go:build release

package console

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"strconv"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestAFormIsAppliedOnceAtTheStorageLimit(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addTopic("t", 1)
	s.push(queentype.Message{Queue: "t", Value: []byte("a")})
	put := func(ctx context.Context, key, bytes int) error {
		noise := make([]byte, bytes)
		_, _ = rand.Read(noise)
		_, err := s.engine.KV(ctx, []queentype.KVOp{{Op: queentype.KVPut, NS: "filler", Key: strconv.Itoa(key), Value: must(json.Marshal(noise)), TTLSeconds: 3600}})
		return err
	}
	for key := range 200 {
		check(put(t.Context(), key, 150<<10))
	}
	enginetest.Open(t, storetest.Open(t, s.db), func(c *queen.Config) { c.StorageBytesMax = 32 << 20 }).StartTasks("storage_limit")
	s.broker.StartTasks("storage_limit")
	poll.Until(t, "the refusal of writes", func() bool { return errors.Is(put(t.Context(), -1, 1), queentype.ErrStorageFull) })

	v := visit(t, s.url)
	purge := v.submit(v.get("/topic/purge-messages", "topic", "t").form("Review purge")).form(`id="confirm"`, "confirm", "t")
	for range 2 {
		v.submit(purge).want(200, "Purged 1 message")
	}
}
