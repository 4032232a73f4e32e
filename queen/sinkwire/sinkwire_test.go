package sinkwire_test

import (
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"queenmq/queen/queentype"
	"queenmq/queen/sinkwire"
)

func read(b []byte) (all []queentype.StoredMessage, _ error) {
	err := sinkwire.Read(b, func() *queentype.StoredMessage {
		all = append(all, queentype.StoredMessage{})
		return &all[len(all)-1]
	})
	return all, err
}

// Null and empty bytes stay apart, and a response that is cut short never gives a message that differs.
func TestMessagesSurviveTheEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		bytes := rapid.OneOf(rapid.Just([]byte(nil)), rapid.SliceOf(rapid.Byte()))
		var batches []queentype.Popped
		var want []queentype.StoredMessage
		for range rapid.IntRange(1, 3).Draw(t, "partitions") {
			batch := queentype.Popped{Partition: rapid.String().Draw(t, "name"), PartitionID: rapid.Int64().Draw(t, "id")}
			groupOffset := rapid.Int64Min(0).Draw(t, "group offset")
			for range rapid.IntRange(1, 3).Draw(t, "messages") {
				m := queentype.StoredMessage{
					Partition: batch.Partition, PartitionID: batch.PartitionID, GroupOffset: groupOffset, Offset: rapid.Int64().Draw(t, "offset"),
					Timestamp: time.UnixMilli(rapid.Int64Range(-1, 1<<50).Draw(t, "timestamp")), CreatedAt: time.UnixMicro(rapid.Int64Range(0, 1<<52).Draw(t, "stored")),
					TransactionID: bytes.Draw(t, "id"), Key: bytes.Draw(t, "key"), Value: bytes.Draw(t, "value"),
				}
				for range rapid.IntRange(0, 2).Draw(t, "headers") {
					m.Headers = append(m.Headers, queentype.Header{Key: string(bytes.Draw(t, "name")), Value: bytes.Draw(t, "header")})
				}
				batch.Messages = append(batch.Messages, m)
			}
			batches, want = append(batches, batch), append(want, batch.Messages...)
		}
		encoded := sinkwire.Append(nil, batches)
		if got, err := read(encoded); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %v and %v, want %v", got, err, want)
		}
		if got, err := read(encoded[:rapid.IntRange(1, len(encoded)-1).Draw(t, "cut")]); err == nil && !reflect.DeepEqual(got, want[:len(got)]) {
			t.Fatalf("a part gives %v, want a prefix of %v", got, want)
		}
	})
}
