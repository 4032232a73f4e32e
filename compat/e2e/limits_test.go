//go:build release

package e2e

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

// An idle broker uses little memory, and frames that declare large sizes do not make it grow.
func TestMemoryOfAnIdleAndOfAMolestedBroker(t *testing.T) {
	t.Parallel()
	ctx := harness.Within(t, time.Minute)
	p := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t)})
	harness.Push(ctx, t, p, harness.Item{Queue: "q", Payload: 1})
	_, idle := harness.Resident(t, p.PID())
	if own, known := harness.Anonymous(t, p.PID()); known && own > 32<<20 {
		t.Errorf("an idle broker holds %d MiB besides its executable, want under 32", own>>20)
	}
	var during int64
	harness.On(t, p, func(_ context.Context, k *suite.T) {
		// Open many connections that each declare a large frame and send only its start. The sizes
		// that the broker accepts add up to less than its in-flight budget, so no other request has
		// to wait.
		for i := range 300 {
			w := k.Dial()
			size := []uint32{256 << 10, 100<<20 + 1, 1 << 30, 64 << 10}[i%4]
			// The header of a Produce, Metadata, Fetch or CreateTopics request.
			head := append(binary.BigEndian.AppendUint32(nil, size), 0, []byte{0, 3, 1, 19}[i%4])
			_, _ = w.Conn.Write(append(head, 0, 4, 0, 0, 0, 1, 0xff, 0xff)) // the broker may have closed the connection
		}
		// Valid requests are still served meanwhile.
		suite.Ask[*kmsg.MetadataResponse](k.Dial(), kmsg.NewPtrMetadataRequest(), k.Max(kmsg.Metadata, suite.Newest))
		harness.Push(ctx, t, p, harness.Item{Queue: "q", Payload: 2})
		// Only Linux reports the peak, so also measure while the connections are open.
		during, _ = harness.Resident(t, p.PID())
	})
	_, after := harness.Resident(t, p.PID())
	after = max(after, during)
	if grown := after - idle; grown > 20<<20 {
		t.Errorf("300 lying frames made it %d MiB larger, want under 20", grown>>20)
	}
	t.Logf("idle %d MiB, after lying frames %d MiB", idle>>20, after>>20)
}

// Queen returns an error code for null records, whereas Apache Kafka sends no response.
func TestNullRecordsAreRefused(t *testing.T) {
	t.Parallel()
	harness.On(t, harness.Shared(t), func(_ context.Context, k *suite.T) {
		tp := k.Topic(1)
		for _, limit := range []int16{3, 7, 9, suite.Newest} {
			v := k.Max(kmsg.Produce, limit)
			got := k.Dial().Produce(tp, v, -1, suite.Part{Partition: 0, Records: nil})
			if got[0].ErrorCode == 0 {
				k.Errorf("v%d: null records were taken", v)
			}
		}
		k.WantStored(tp, 0, 0)
	})
}

// On the HTTP port, malformed input gets status 400 or a closed connection.
func TestForeignBytesOnTheHTTPPort(t *testing.T) {
	t.Parallel()
	p, ctx := harness.Shared(t), harness.Within(t, time.Minute)
	for _, junk := range []string{
		"\x00\x00\x00\x0e\x00\x12\x00\x00\x00\x00\x00\x01\xff\xff", // a Kafka frame
		"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",             // TLS
		"\xff\xff\xff\xff\r\n\r\n", "GET\r\n\r\n",
		"GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n",
		"POST /api/v1/push HTTP/1.1\r\nHost: a\r\nContent-Length: -1\r\n\r\n",
	} {
		var d net.Dialer
		conn, err := d.DialContext(ctx, "tcp", p.HTTP)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Write([]byte(junk)); err != nil {
			t.Fatal(err)
		}
		if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if err := conn.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
			t.Fatal(err)
		}
		line, err := bufio.NewReader(conn).ReadString('\n')
		if errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%.20q: neither answered nor closed", junk)
		}
		if line != "" && !strings.HasPrefix(line, "HTTP/1.1 400 ") {
			t.Errorf("%.20q: answered %q", junk, line)
		}
		conn.Close()
	}
	harness.Push(ctx, t, p, harness.Item{Queue: "after-junk", Payload: 1})
}
