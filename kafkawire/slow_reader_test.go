//go:build long

package kafkawire

import (
	"io"
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/inprocess"
	"queenmq/queen"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// A client that does not read its Fetch response is disconnected when other fetches need the
// memory.
func TestUnreadFetchResponseIsAborted(t *testing.T) {
	t.Parallel()
	const size = 4 * writeBufferBytes
	e := inprocess.Engine(t, queen.Config{DB: storetest.Isolated(t), Broker: queentype.BrokerConfig{ID: -1}, AnswerBytesMax: size / 2})
	if _, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "t", Partitions: 1, Options: queentype.DefaultOptions()}); err != nil {
		t.Fatal(err)
	}
	item := queentype.AppendItem{
		Partition: queentype.PartitionRef{Queue: queentype.QueueRef{Name: "t"}},
		Batch:     batch(nil, record{value: strings.Repeat("x", size)}),
	}
	if _, err := e.Append(t.Context(), []queentype.AppendItem{item})[0].Result(t.Context()); err != nil {
		t.Fatal(err)
	}
	d := open(t, func(c *Config) { c.Engine, c.WriteTimeout = e, time.Hour })
	idler := d.dial()
	idler.send(fetchRequest(11, "t", 0, 0))
	if _, err := io.ReadFull(idler.conn, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	// The response is now being written. On a busy machine another fetch may time out before
	// the disconnect, but not repeatedly.
	reader := d.dial()
	given := 0
	for try := 0; try < 3 && given < size; try++ {
		req := fetchRequest(11, "t", 0, 0)
		corr := reader.send(req)
		_, body, err := reader.frame()
		if err != nil {
			reader = d.dial()
			continue
		}
		resp, err := decodeResponse(req, body)
		if err != nil {
			t.Fatal(corr, err)
		}
		given = len(resp.AppendTo(nil))
	}
	if given < size {
		t.Errorf("a reader was given %d bytes beside an unread response, want %d", given, size)
	}
	if n, err := io.Copy(io.Discard, idler.conn); n >= size {
		t.Errorf("the unread response was not aborted, %d bytes, %v", n, err)
	}
}
