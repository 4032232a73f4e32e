package compat

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// wire is a raw Kafka connection that sends requests in exactly the given version and order. Cases
// use it where a client library would choose a version, retry or hide an error.
type wire struct {
	t    *T
	conn net.Conn
	r    *bufio.Reader
	form *kmsg.RequestFormatter
	corr int32
}

// frameMax is the largest response that a case reads. The suite requests nothing larger.
const frameMax = 64 << 20

// dial connects to the first reachable bootstrap broker.
func (t *T) dial() *wire { return t.dialTo(t.brokers...) }

// dialTo connects to the first reachable address. The connection is closed when the case ends.
func (t *T) dialTo(addrs ...string) *wire {
	conn, err := t.connect(addrs...)
	t.must(err, "dial")
	return t.speak(conn)
}

func (t *T) connect(addrs ...string) (net.Conn, error) {
	var first error
	for _, addr := range addrs {
		conn, err := t.login.Dial(t.ctx, addr)
		if err == nil {
			if deadline, ok := t.ctx.Deadline(); ok {
				err = conn.SetDeadline(deadline)
			}
			return conn, err
		}
		if first == nil {
			first = err
		}
	}
	return nil, first
}

// speak wraps a connection and logs in, if the suite has credentials.
func (t *T) speak(conn net.Conn) *wire {
	w := t.newWire(conn)
	if m := t.login.SASL(); m != nil {
		if code := w.logIn(m); code != 0 {
			t.Fatalf("login: returned %s", codeName(code))
		}
	}
	return w
}

func (t *T) newWire(conn net.Conn) *wire {
	w := &wire{
		t: t, conn: conn, r: bufio.NewReader(conn),
		form: kmsg.NewRequestFormatter(kmsg.FormatterClientID("compat")),
	}
	t.cleanup(w.close)
	return w
}

func (w *wire) close() { _ = w.conn.Close() }

// frame encodes a request in the given version, with the next correlation id.
func (w *wire) frame(req kmsg.Request, version int16) ([]byte, int32) {
	w.corr++
	req.SetVersion(version)
	return w.form.AppendRequest(nil, req, w.corr), w.corr
}

// send writes a request and returns its correlation id.
func (w *wire) send(req kmsg.Request, version int16) int32 {
	f, corr := w.frame(req, version)
	w.write(f)
	return corr
}

func (w *wire) write(b []byte) {
	_, err := w.conn.Write(b)
	w.t.must(err, "write")
}

// reply is one undecoded response frame, without its length prefix.
type reply struct {
	corr int32
	body []byte // follows the correlation id; starts with the tagged fields of a flexible header
}

func (w *wire) read() (reply, error) {
	var head [8]byte
	if _, err := io.ReadFull(w.r, head[:]); err != nil {
		return reply{}, err
	}
	size := int32(binary.BigEndian.Uint32(head[:4]))
	if size < 4 || size > frameMax {
		return reply{}, fmt.Errorf("frame of %d bytes", size)
	}
	body := make([]byte, size-4)
	if _, err := io.ReadFull(w.r, body); err != nil {
		return reply{}, err
	}
	return reply{int32(binary.BigEndian.Uint32(head[4:])), body}, nil
}

// next reads the next response and returns its body. The response must have correlation id corr.
func (w *wire) next(corr int32) []byte {
	r, err := w.read()
	w.t.must(err, "read")
	if r.corr != corr {
		w.t.Fatalf("response has correlation ID %d, want %d", r.corr, corr)
	}
	return r.body
}

// decode decodes the body of the response to req. An ApiVersions response never has a flexible
// header, because the client does not yet know which versions the broker supports.
func decode(body []byte, req kmsg.Request) (kmsg.Response, error) {
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	if resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16() {
		var err error
		if body, err = skipTags(body); err != nil {
			return nil, err
		}
	}
	if err := resp.ReadFrom(body); err != nil {
		return nil, err
	}
	if again := resp.AppendTo(nil); len(again) != len(body) {
		return nil, fmt.Errorf("response has %d bytes but re-encodes to %d", len(body), len(again))
	}
	return resp, nil
}

// skipTags drops the tagged fields of a response header.
func skipTags(b []byte) ([]byte, error) {
	n, used := binary.Uvarint(b)
	if used <= 0 {
		return nil, fmt.Errorf("response header without tags")
	}
	b = b[used:]
	for range n {
		_, tag := binary.Uvarint(b)
		if tag <= 0 {
			return nil, fmt.Errorf("truncated response header")
		}
		size, used := binary.Uvarint(b[tag:])
		if used <= 0 || uint64(len(b)-tag-used) < size {
			return nil, fmt.Errorf("truncated response header")
		}
		b = b[tag+used+int(size):]
	}
	return b, nil
}

// ask sends a request and decodes its response. The response must be the next frame and must have
// no trailing bytes.
func ask[R kmsg.Response](w *wire, req kmsg.Request, version int16) R {
	corr := w.send(req, version)
	return answer[R](w, req, corr)
}

// answer reads and decodes the response to a request that was sent earlier.
func answer[R kmsg.Response](w *wire, req kmsg.Request, corr int32) R {
	resp, err := decode(w.next(corr), req)
	w.t.must(err, fmt.Sprintf("decode %s v%d", kmsg.NameForKey(req.Key()), req.GetVersion()))
	return resp.(R)
}

// ended reports whether the broker closes the connection in time, without sending another byte.
func (w *wire) ended(within time.Duration) bool {
	_ = w.conn.SetReadDeadline(time.Now().Add(within))
	_, err := w.r.ReadByte()
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}
