//go:build clients

package diff

import (
	"fmt"
	"hash/crc32"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/internal/suite"
)

func crcOf(b []byte) uint32 { return crc32.Checksum(b, suite.Castagnoli) }

func diffProduce(s *side) {
	tp := s.made("produce", 1, nil)
	good := suite.Values("a", "b").Encode()
	send := func(t suite.Topic, acks int16, parts ...suite.Part) func() kmsg.Request {
		return func() kmsg.Request { return suite.ProduceRequest(t, acks, parts...) }
	}
	s.each("good", send(tp, -1, suite.Part{Partition: 0, Records: good}))
	s.each("acks-1", send(tp, 1, suite.Part{Partition: 0, Records: good}))
	s.each("no-such-topic", send(noTopic, -1, suite.Part{Partition: 0, Records: good}))
	s.ends("no-such-partition", send(tp, -1, suite.Part{Partition: 7, Records: good}))
	s.ends("partition-minus-1", send(tp, -1, suite.Part{Partition: -1, Records: good}))
	s.ends("acks-2", send(tp, 2, suite.Part{Partition: 0, Records: good}))
	s.ends("no-partitions", send(tp, -1))
	mangled := func(f func(*kmsg.RecordBatch)) []byte {
		b := suite.Values("a", "b")
		b.Mangle = f
		return b.Encode()
	}
	bad := good
	bad = append([]byte(nil), bad...)
	bad[len(bad)-1] ^= 1
	magic := append([]byte(nil), good...)
	magic[suite.BatchMagicAt] = 3
	old := append([]byte(nil), good...)
	old[suite.BatchMagicAt] = 1
	for _, c := range []struct {
		label   string
		records []byte
	}{
		{"null-records", nil},
		{"no-records", []byte{}},
		{"two-batches", append(append([]byte(nil), good...), good...)},
		{"wrong-crc", bad},
		{"magic-3", magic},
		{"magic-1", old},
		{"cut-short", good[:len(good)-3]},
		{"control", mangled(func(b *kmsg.RecordBatch) { b.Attributes |= 1 << 5 })},
		{"transactional", mangled(func(b *kmsg.RecordBatch) { b.Attributes |= 1 << 4 })},
		{"codec-7", mangled(func(b *kmsg.RecordBatch) { b.Attributes |= 7 })},
		{"count-too-high", mangled(func(b *kmsg.RecordBatch) { b.NumRecords, b.LastOffsetDelta = 3, 2 })},
		{"count-too-low", mangled(func(b *kmsg.RecordBatch) { b.NumRecords, b.LastOffsetDelta = 1, 0 })},
		{"count-0", mangled(func(b *kmsg.RecordBatch) { b.NumRecords, b.LastOffsetDelta = 0, -1 })},
		{"last-delta", mangled(func(b *kmsg.RecordBatch) { b.LastOffsetDelta = 9 })},
		{"future", suite.Values("a").At(time.Now().Add(48 * time.Hour).UnixMilli()).Encode()},
		{"time-minus-1", suite.Values("a").At(-1).Encode()},
		{"too-large", suite.Values(strings.Repeat("x", 1_100_000)).Encode()},
	} {
		s.ends(c.label, send(tp, -1, suite.Part{Partition: 0, Records: c.records}))
	}
	s.ends("good-beside-bad", send(tp, -1, suite.Part{Partition: 0, Records: good}, suite.Part{Partition: 7, Records: good}))
	for _, c := range suite.Codecs {
		b := suite.Values("a", "b")
		b.Codec = suite.Codec(c.Codec)
		records := b.Encode()
		s.ends("codec-"+c.Name, send(tp, -1, suite.Part{Partition: 0, Records: records}))
	}
	s.last("end", suite.ListOffsetsRequest(tp.Name, -1, 0))

	compacted := s.made("produce-compacted", 1, map[string]*string{"cleanup.policy": kmsg.StringPtr("compact")})
	s.ends("null-key", send(compacted, -1, suite.Part{Partition: 0, Records: good}))
}

func diffIdempotence(s *side) {
	tp := s.made("idempotence", 1, nil)
	s.each("new-id", func() kmsg.Request { return kmsg.NewPtrInitProducerIDRequest() })
	s.ends("new-id-timeout-0", func() kmsg.Request {
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionTimeoutMillis = 0
		return req
	})
	empty := kmsg.NewPtrInitProducerIDRequest()
	empty.TransactionalID = kmsg.StringPtr("")
	s.last("empty-transactional-id", empty)
	half := kmsg.NewPtrInitProducerIDRequest()
	half.ProducerID = 5
	s.last("id-without-epoch", half)

	init, ok := s.last("id", kmsg.NewPtrInitProducerIDRequest()).(*kmsg.InitProducerIDResponse)
	if !ok || init.ErrorCode != 0 {
		s.Fatalf("no producer id: %+v", init)
	}
	put := func(label string, epoch int16, seq int32, n int) {
		vs := make([]string, n)
		s.last(label, suite.ProduceRequest(tp, -1, suite.Part{Partition: 0, Records: suite.Values(vs...).From(init.ProducerID, epoch, seq).Encode()}))
	}
	for i := range 6 {
		put(fmt.Sprint("in-order-", i), 0, int32(3*i), 3)
	}
	put("resent-last", 0, 15, 3)
	put("resent-fifth", 0, 3, 3)
	put("resent-sixth", 0, 0, 3)
	put("part-of-last", 0, 15, 2)
	put("gap", 0, 21, 1)
	put("next", 0, 18, 1)
	put("new-epoch-not-at-0", 1, 5, 1)
	put("new-epoch", 1, 0, 1)
	put("old-epoch", 0, 19, 1)
	s.last("end", suite.ListOffsetsRequest(tp.Name, -1, 0))
	unknown := suite.Values("a").From(1<<40, 0, 7).Encode()
	s.ends("never-given-out", func() kmsg.Request { return suite.ProduceRequest(tp, -1, suite.Part{Partition: 0, Records: unknown}) })
	negative := suite.Values("a").From(init.ProducerID, -1, 7).Encode()
	s.ends("epoch-minus-1", func() kmsg.Request { return suite.ProduceRequest(tp, -1, suite.Part{Partition: 0, Records: negative}) })
	seq := suite.Values("a").From(init.ProducerID, 1, -1).Encode()
	s.ends("sequence-minus-1", func() kmsg.Request { return suite.ProduceRequest(tp, -1, suite.Part{Partition: 0, Records: seq}) })
}

func diffFetch(s *side) {
	tp := s.made("fetch", 2, nil)
	for i := range 3 {
		s.last(fmt.Sprint("fill-", i), suite.ProduceRequest(tp, -1, suite.Part{Partition: 0, Records: suite.Values("a", "b", "c").Encode()}))
	}
	get := func(f suite.FetchSpec, change func(*kmsg.FetchRequest), partitions ...int32) func() kmsg.Request {
		if f.MaxBytes == 0 {
			f.MaxBytes = 1 << 20
		}
		return func() kmsg.Request {
			req := suite.FetchRequest(tp, f, partitions...)
			if change != nil {
				change(req)
			}
			return req
		}
	}
	s.each("all", get(suite.FetchSpec{}, nil, 0))
	s.each("inside", get(suite.FetchSpec{Offset: 4}, nil, 0))
	s.each("at-end", get(suite.FetchSpec{Offset: 9}, nil, 0))
	s.each("beyond-end", get(suite.FetchSpec{Offset: 10}, nil, 0))
	s.each("no-such-topic", get(suite.FetchSpec{}, func(r *kmsg.FetchRequest) { r.Topics[0].Topic, r.Topics[0].TopicID = noTopic.Name, noTopic.ID }, 0))
	s.ends("offset-minus-1", get(suite.FetchSpec{Offset: -1}, nil, 0))
	s.ends("no-such-partition", get(suite.FetchSpec{}, nil, 9))
	s.ends("partition-minus-1", get(suite.FetchSpec{}, nil, -1))
	s.ends("two", get(suite.FetchSpec{}, nil, 0, 1))
	s.ends("one-byte", get(suite.FetchSpec{MaxBytes: 1}, nil, 0))
	s.ends("one-byte-of-a-partition", get(suite.FetchSpec{PartMax: 1}, nil, 0))
	s.ends("read-committed", get(suite.FetchSpec{}, func(r *kmsg.FetchRequest) { r.IsolationLevel = 1 }, 0))
	s.ends("isolation-7", get(suite.FetchSpec{}, func(r *kmsg.FetchRequest) { r.IsolationLevel = 7 }, 0))
	s.last("newer-epoch", get(suite.FetchSpec{Epoch: 1000}, nil, 0)())
	s.last("diverging", get(suite.FetchSpec{}, func(r *kmsg.FetchRequest) { r.Topics[0].Partitions[0].LastFetchedEpoch = 1000 }, 0)())
	s.last("nothing", get(suite.FetchSpec{}, nil)())
	s.last("no-such-session", get(suite.FetchSpec{Session: 12345, Turn: 3}, nil, 0)())
	s.last("session-0-turn-1", get(suite.FetchSpec{}, func(r *kmsg.FetchRequest) { r.SessionEpoch = 1 }, 0)())
	opened, ok := s.last("open", get(suite.FetchSpec{Open: true}, nil, 0, 1)()).(*kmsg.FetchResponse)
	if !ok {
		s.Fatalf("no session")
	}
	id := opened.SessionID
	s.last("turn-1", get(suite.FetchSpec{Session: id, Turn: 1}, nil)())
	s.last("turn-2-again-from-9", get(suite.FetchSpec{Session: id, Turn: 2, Offset: 9}, nil, 0)())
	s.last("turn-3", get(suite.FetchSpec{Session: id, Turn: 3}, nil)())
	s.last("wrong-turn", get(suite.FetchSpec{Session: id, Turn: 9}, nil)())
	s.last("close", get(suite.FetchSpec{Session: id, Turn: -1}, nil)())
	s.last("closed", get(suite.FetchSpec{Session: id, Turn: 4}, nil)())
}

func diffOffsets(s *side) {
	tp := s.made("offsets", 2, nil)
	for i := range 3 {
		s.last(fmt.Sprint("fill-", i), suite.ProduceRequest(tp, -1, suite.Part{Partition: 0, Records: suite.Values("a", "b").At(int64(1000 * (i + 1))).Encode()}))
	}
	for _, at := range []int64{-1, -2, -3, -4, -5, -6, -7, 0, 1000, 1001, 3000, 3001} {
		s.each(fmt.Sprint("at-", at), func() kmsg.Request { return suite.ListOffsetsRequest(tp.Name, at, 0) })
		s.ends(fmt.Sprint("empty-at-", at), func() kmsg.Request { return suite.ListOffsetsRequest(tp.Name, at, 1) })
	}
	s.ends("no-such-topic", func() kmsg.Request { return suite.ListOffsetsRequest(noTopic.Name, -1, 0) })
	s.ends("no-such-partition", func() kmsg.Request { return suite.ListOffsetsRequest(tp.Name, -1, 9) })
	s.ends("twice", func() kmsg.Request { return suite.ListOffsetsRequest(tp.Name, -1, 0, 0) })
	newer := suite.ListOffsetsRequest(tp.Name, -1, 0)
	newer.Topics[0].Partitions[0].CurrentLeaderEpoch = 1000
	s.last("newer-epoch", newer)
	committed := suite.ListOffsetsRequest(tp.Name, -1, 0)
	committed.IsolationLevel = 1
	s.last("read-committed", committed)

	// Ask the broker for the current leader epoch.
	end := suite.Ask[*kmsg.ListOffsetsResponse](s.w, suite.ListOffsetsRequest(tp.Name, -1, 0), s.served[kmsg.ListOffsets.Int16()].Max)
	epoch := end.Topics[0].Partitions[0].LeaderEpoch
	s.each("epoch", func() kmsg.Request { return suite.LeaderEpochRequest(tp.Name, epoch, 0) })
	s.ends("next-epoch", func() kmsg.Request { return suite.LeaderEpochRequest(tp.Name, epoch+1, 0) })
	s.ends("epoch-minus-1", func() kmsg.Request { return suite.LeaderEpochRequest(tp.Name, -1, 0) })
	s.ends("epoch-of-no-topic", func() kmsg.Request { return suite.LeaderEpochRequest(noTopic.Name, epoch, 0) })
	s.ends("epoch-of-no-partition", func() kmsg.Request { return suite.LeaderEpochRequest(tp.Name, epoch, 9) })
	ahead := suite.LeaderEpochRequest(tp.Name, epoch, 0)
	ahead.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch + 5
	s.last("epoch-ahead", ahead)
}
