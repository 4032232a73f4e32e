package suite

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

// Wire is a raw Kafka connection that sends requests in exactly the given version and order. Cases
// use it where a client library would choose a version, retry or hide an error.
type Wire struct {
	T    *T
	Conn net.Conn
	r    *bufio.Reader
	form *kmsg.RequestFormatter
	corr int32
}

// FrameMax is the largest response that a case reads. The suite requests nothing larger.
const FrameMax = 64 << 20

// Dial connects to the first reachable bootstrap broker.
func (t *T) Dial() *Wire { return t.DialTo(t.brokers...) }

// DialTo connects to the first reachable address. The connection is closed when the case ends.
func (t *T) DialTo(addrs ...string) *Wire {
	conn, err := t.connect(addrs...)
	t.Must(err, "dial")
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
func (t *T) speak(conn net.Conn) *Wire {
	w := t.newWire(conn)
	if m := t.login.SASL(); m != nil {
		if code := w.logIn(m); code != 0 {
			t.Fatalf("login: returned %s", CodeName(code))
		}
	}
	return w
}

func (t *T) newWire(conn net.Conn) *Wire {
	w := &Wire{
		T: t, Conn: conn, r: bufio.NewReader(conn),
		form: kmsg.NewRequestFormatter(kmsg.FormatterClientID("compat")),
	}
	t.Cleanup(w.Close)
	return w
}

func (w *Wire) Close() { _ = w.Conn.Close() }

// frame encodes a request in the given version, with the next correlation id.
func (w *Wire) frame(req kmsg.Request, version int16) ([]byte, int32) {
	w.corr++
	req.SetVersion(version)
	return w.form.AppendRequest(nil, req, w.corr), w.corr
}

// Send writes a request and returns its correlation id.
func (w *Wire) Send(req kmsg.Request, version int16) int32 {
	f, corr := w.frame(req, version)
	w.write(f)
	return corr
}

func (w *Wire) write(b []byte) {
	_, err := w.Conn.Write(b)
	w.T.Must(err, "write")
}

// reply is one undecoded response frame, without its length prefix.
type reply struct {
	Corr int32
	Body []byte // follows the correlation id; starts with the tagged fields of a flexible header
}

func (w *Wire) Read() (reply, error) {
	var head [8]byte
	if _, err := io.ReadFull(w.r, head[:]); err != nil {
		return reply{}, err
	}
	size := int32(binary.BigEndian.Uint32(head[:4]))
	if size < 4 || size > FrameMax {
		return reply{}, fmt.Errorf("frame of %d bytes", size)
	}
	body := make([]byte, size-4)
	if _, err := io.ReadFull(w.r, body); err != nil {
		return reply{}, err
	}
	return reply{int32(binary.BigEndian.Uint32(head[4:])), body}, nil
}

// Next reads the next response and returns its body. The response must have correlation id corr.
func (w *Wire) Next(corr int32) []byte {
	r, err := w.Read()
	w.T.Must(err, "read")
	if r.Corr != corr {
		w.T.Fatalf("response has correlation ID %d, want %d", r.Corr, corr)
	}
	return r.Body
}

// Decode decodes the body of the response to req. An ApiVersions response never has a flexible
// header, because the client does not yet know which versions the broker supports.
func Decode(body []byte, req kmsg.Request) (kmsg.Response, error) {
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	if resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16() {
		var err error
		body, err = skipTags(body)
		if err != nil {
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

// Ask sends a request and decodes its response. The response must be the next frame and must have
// no trailing bytes.
func Ask[R kmsg.Response](w *Wire, req kmsg.Request, version int16) R {
	corr := w.Send(req, version)
	return Answer[R](w, req, corr)
}

// Answer reads and decodes the response to a request that was sent earlier.
func Answer[R kmsg.Response](w *Wire, req kmsg.Request, corr int32) R {
	resp, err := Decode(w.Next(corr), req)
	w.T.Must(err, fmt.Sprintf("decode %s v%d", kmsg.NameForKey(req.Key()), req.GetVersion()))
	return resp.(R)
}

// ended reports whether the broker closes the connection in time, without sending another byte.
func (w *Wire) ended(within time.Duration) bool {
	_ = w.Conn.SetReadDeadline(time.Now().Add(within))
	_, err := w.r.ReadByte()
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}
