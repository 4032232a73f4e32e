package suite

import (
	"bytes"
	"context"
	"encoding/binary"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var connCases = []Case{
	{"conn/pipelined-replies-keep-their-order", pipelined},
	{"conn/acks-0-has-no-reply", acksZero},
	{"conn/bytes-one-at-a-time", trickled},
	{"conn/foreign-bytes-close-only-their-connection", foreignBytes},
	{"conn/lying-lengths-close-only-their-connection", lyingLengths},
}

// pipelined checks that later requests on a connection do not overtake a slow request, and that the
// slow request does not delay other connections. The slow request is a fetch that waits for a record
// from a second connection.
func pipelined(_ context.Context, t *T) {
	tp := t.Topic(1)
	addr := t.leader(tp.Name, 0)
	fetchV, produceV := t.Max(kmsg.Fetch, Newest), t.Max(kmsg.Produce, Newest)
	metaV := t.Max(kmsg.Metadata, Newest)
	w, second := t.DialTo(addr), t.DialTo(addr)

	fetch := FetchRequest(tp, FetchSpec{MaxWait: longWait, MinBytes: 1, MaxBytes: 1 << 20}, 0)
	produce := ProduceRequest(tp, 1, Part{0, Values("too late").Encode()})
	// Send all four requests in one write, so that they arrive before the first response.
	var all []byte
	var corrs []int32
	reqs := []kmsg.Request{fetch, kmsg.NewPtrMetadataRequest(), kmsg.NewPtrApiVersionsRequest(), produce}
	for i, v := range []int16{fetchV, metaV, 0, produceV} {
		f, corr := w.frame(reqs[i], v)
		all, corrs = append(all, f...), append(corrs, corr)
	}
	w.write(all)
	t.Pause(2500 * time.Millisecond) // time for the later requests to overtake the fetch

	Ask[*kmsg.MetadataResponse](second, kmsg.NewPtrMetadataRequest(), metaV)
	first := second.Produce(tp, produceV, 1, Part{0, Values("wake up").Encode()})[0]
	t.WantCode("produce on the second connection", first.ErrorCode, 0)
	var fetched []byte
	if f := Answer[*kmsg.FetchResponse](w, fetch, corrs[0]); PartitionsIn(f) == 1 {
		fetched = f.Topics[0].Partitions[0].RecordBatches
	}
	if bytes.Contains(fetched, []byte("too late")) {
		t.Errorf("the fetch saw the record of the produce behind it")
	} else if !bytes.Contains(fetched, []byte("wake up")) {
		t.Errorf("the fetch returned no record: it did not wait, or it blocked the second connection")
	}
	Answer[*kmsg.MetadataResponse](w, reqs[1], corrs[1])
	Answer[*kmsg.ApiVersionsResponse](w, reqs[2], corrs[2])
	p := Answer[*kmsg.ProduceResponse](w, produce, corrs[3]).Topics[0].Partitions[0]
	t.WantCode("produce", p.ErrorCode, 0)
	if p.BaseOffset != 1 {
		t.Errorf("the produce behind the fetch got offset %d, want 1", p.BaseOffset)
	}
}

// acksZero checks that a Produce with acks=0 gets no response: the next response on the connection
// belongs to the next request.
func acksZero(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	v := t.Max(kmsg.Produce, Newest)
	for range 3 {
		w.Send(ProduceRequest(tp, 0, Part{0, Values("x").Encode()}), v)
	}
	Ask[*kmsg.MetadataResponse](w, kmsg.NewPtrMetadataRequest(), t.Max(kmsg.Metadata, Newest))
	p := w.Produce(tp, v, 1, Part{0, Values("y").Encode()})
	t.WantCode("produce behind acks=0", p[0].ErrorCode, 0)
	if p[0].BaseOffset != 3 {
		t.Errorf("offset %d behind three records of acks=0, want 3", p[0].BaseOffset)
	}
}

func trickled(_ context.Context, t *T) {
	w := t.Dial()
	req := kmsg.NewPtrMetadataRequest()
	f, corr := w.frame(req, t.Max(kmsg.Metadata, Newest))
	for _, b := range f {
		w.write([]byte{b})
	}
	Answer[*kmsg.MetadataResponse](w, req, corr)
}

// foreignBytes checks that the broker closes connections that do not speak Kafka, such as those of
// port scanners, health checks and browsers. A concurrent producer must be unaffected.
func foreignBytes(ctx context.Context, t *T) {
	tp := t.Topic(1)
	producer := t.Client(kgo.DefaultProduceTopic(tp.Name))
	stop := make(chan struct{})
	var acked int64
	var working sync.WaitGroup
	working.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
			}
			if err := producer.ProduceSync(ctx, kgo.StringRecord("steady")).FirstErr(); err != nil {
				t.Errorf("the producer on another connection: %v", err)
				return
			}
			acked++
		}
	})
	for _, junk := range []string{
		"GET / HTTP/1.1\r\nHost: x\r\n\r\n",
		"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + strings.Repeat("\xab", 32), // TLS hello
		"\xff\xff\xff\xff", "\x80\x00\x00\x00", "\x00\x00\x00\x00",
		"\x7f\xff\xff\xff", "\x06\x40\x00\x01", // 100 MiB and one byte
	} {
		w := t.Dial()
		w.write([]byte(junk))
		if !w.ended(20 * time.Second) {
			t.Errorf("after %q the connection is still open", junk)
		}
	}
	var many sync.WaitGroup
	turns := make(chan struct{}, 100)
	for i := range 500 {
		many.Go(func() {
			turns <- struct{}{}
			defer func() { <-turns }()
			conn, err := t.connect(t.brokers...)
			if err != nil {
				t.Errorf("connect: %v", err)
				return
			}
			_, _ = conn.Write([]byte("abc")[:i%4]) // the broker may have closed the connection
			_ = conn.Close()
		})
	}
	many.Wait()
	close(stop)
	working.Wait()
	if got := t.endOffset(tp.Name, 0); got != acked || acked == 0 {
		t.Errorf("the producer on another connection has %d records stored of %d acknowledged", got, acked)
	}
}

// lyingLengths sends frames of the correct size whose inner lengths and counts exceed the data. The
// broker may respond or close the connection, but must not hang or crash.
func lyingLengths(_ context.Context, t *T) {
	v := t.Max(kmsg.Metadata, 8) // not a flexible version, so counts take four bytes
	bomb := func(key, version int16, body []byte) []byte {
		var b bytes.Buffer
		head := []any{int32(10 + len(body)), key, version, int32(7), int16(-1)}
		for _, x := range head {
			_ = binary.Write(&b, binary.BigEndian, x) // a Buffer never fails
		}
		b.Write(body)
		return b.Bytes()
	}
	many := []byte{0x7f, 0xff, 0xff, 0xff}
	for what, frame := range map[string][]byte{
		"topics of Metadata":       bomb(3, v, append(many, 0)),
		"topics of DeleteTopics":   bomb(20, 1, many),
		"string of Metadata":       bomb(3, v, []byte{0, 0, 0, 1, 0x7f, 0xff, 'x'}),
		"negative string":          bomb(3, v, []byte{0, 0, 0, 1, 0x80, 0x00, 'x'}),
		"protocols of JoinGroup":   bomb(11, 2, append([]byte{0, 1, 'g', 0, 0, 0x27, 0x10, 0, 0, 0x27, 0x10, 0, 0, 0, 1, 'c'}, many...)),
		"topics of Fetch":          bomb(1, 4, append(make([]byte, 17), many...)),
		"client id beyond the end": {0, 0, 0, 10, 0, 3, 0, 1, 0, 0, 0, 1, 0x7f, 0xff},
		"header cut short":         {0, 0, 0, 5, 0, 3, 0, 1, 0},
	} {
		w := t.Dial()
		w.write(frame)
		_ = w.Conn.SetReadDeadline(time.Now().Add(20 * time.Second))
		if _, err := w.Read(); err != nil && strings.Contains(err.Error(), "timeout") {
			t.Errorf("%s: no response, and the connection is still open", what)
		}
	}
	Ask[*kmsg.MetadataResponse](t.Dial(), kmsg.NewPtrMetadataRequest(), t.Max(kmsg.Metadata, Newest))
}
