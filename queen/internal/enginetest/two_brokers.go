package enginetest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// twoBrokers are two engines on one database.
type twoBrokers [2]struct {
	*Broker
	DB *store.DB
}

// OpenTwo starts two brokers on one database.
func OpenTwo(t *testing.T, cfg store.Config) (b twoBrokers) {
	t.Helper()
	for i := range b {
		b[i].DB = storetest.OpenConfig(t, cfg)
		var err error
		b[i].Broker, err = Start(t.Context(), queen.Config{DB: b[i].DB, Broker: queentype.BrokerConfig{ID: -1, Host: "127.0.0.1", Port: 9092, Version: "test"}})
		if err != nil {
			t.Fatal(err)
		}
	}
	return b
}

// Stop closes both brokers.
func (b *twoBrokers) Stop(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for i := range b {
		if err := b[i].Close(ctx); err != nil {
			t.Error(err)
		}
		b[i].DB.Close()
	}
}

// Push pushes a range of numbered ids through one broker and expects status want for each.
func (b *twoBrokers) Push(t *testing.T, broker int, want queentype.PushStatus, from, to int) {
	t.Helper()
	var m []queentype.Message
	for i := from; i < to; i++ {
		m = append(m, queentype.Message{Queue: "q", ID: fmt.Appendf(nil, "id-%d", i), Value: []byte(`1`)})
	}
	for i, p := range b[broker].Push(t.Context(), m) {
		if p.Err != nil || p.Status != want {
			t.Fatalf("id-%d at broker %d: %v %v, want %v", from+i, broker, p.Status, p.Err, want)
		}
	}
}

// AllocateIDs allocates a producer id and a key version: counter values that clients keep.
func (b *twoBrokers) AllocateIDs(t *testing.T) (producer, version int64) {
	t.Helper()
	p, err := b[0].NewProducer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	a, err := b[0].KV(t.Context(), []queentype.KVOp{{Op: queentype.KVPut, NS: "n", Key: "k", Value: []byte(`1`), Forever: true}})
	if err != nil || len(a.Results) != 1 {
		t.Fatal(a, err)
	}
	return p.ID, a.Results[0].Version
}
