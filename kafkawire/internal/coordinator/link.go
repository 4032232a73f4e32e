package coordinator

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/frame"
	"queenmq/queen/queentype"
)

const (
	// PeerSoftwareName is the client software name with which a forwarding broker identifies
	// itself in ApiVersions. The software version carries the greeting of Forwarder.Dial.
	PeerSoftwareName = "queen-broker"
	// linkTimeout limits connecting to a coordinator and writing a request.
	linkTimeout = 5 * time.Second
	// linkPollInterval is how often a waiting request checks that its peer is still the
	// coordinator.
	linkPollInterval = time.Second
	// responseBytesMax limits a peer's response. A larger one closes the link.
	responseBytesMax = 64 << 20
)

// link is a connection to another broker on behalf of one client connection.
type link struct {
	nc            net.Conn
	in            *bufio.Reader
	correlationID int32
}

// linkTo returns the link to a broker, and connects if necessary.
func (f *Forwarder) linkTo(ctx context.Context, to queentype.Broker) (*link, error) {
	addr := to.PeerAddr
	if l := f.links[addr]; l != nil {
		return l, nil
	}
	dial, cancel := context.WithTimeout(ctx, linkTimeout)
	defer cancel()
	nc, greeting, err := f.Dial(dial, to)
	if err != nil {
		return nil, fmt.Errorf("connect to a coordinator: %w", err)
	}
	l := newLink(nc)
	hello := kmsg.NewPtrApiVersionsRequest()
	hello.Version, hello.ClientSoftwareName, hello.ClientSoftwareVersion = 3, PeerSoftwareName, greeting
	if _, err := l.roundTrip(hello, PeerSoftwareName, dial.Err); err != nil {
		_ = nc.Close()
		return nil, fmt.Errorf("handshake with a coordinator: %w", err)
	}
	if f.links == nil {
		f.links = make(map[string]*link)
	}
	f.links[addr] = l
	return l, nil
}

func newLink(nc net.Conn) *link { return &link{nc: nc, in: bufio.NewReader(nc)} }

func (f *Forwarder) unlink(addr string) {
	_ = f.links[addr].nc.Close()
	delete(f.links, addr)
}

// roundTrip sends a request and reads the response. While waiting, it calls check every
// linkPollInterval and gives up if check fails.
func (l *link) roundTrip(req kmsg.Request, clientID string, check func() error) (kmsg.Response, error) {
	l.correlationID++
	form := kmsg.NewRequestFormatter()
	if clientID != "" {
		form = kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID))
	}
	if err := l.nc.SetWriteDeadline(time.Now().Add(linkTimeout)); err != nil {
		return nil, err
	}
	if _, err := l.nc.Write(form.AppendRequest(nil, req, l.correlationID)); err != nil {
		return nil, fmt.Errorf("write to a coordinator: %w", err)
	}
	for {
		if err := l.nc.SetReadDeadline(time.Now().Add(linkPollInterval)); err != nil {
			return nil, err
		}
		_, err := l.in.Peek(4)
		if err == nil {
			break
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, fmt.Errorf("read from a coordinator: %w", err)
		}
		if err := check(); err != nil {
			return nil, err
		}
	}
	if err := l.nc.SetReadDeadline(time.Now().Add(linkTimeout)); err != nil {
		return nil, err
	}
	var head [8]byte
	if _, err := io.ReadFull(l.in, head[:]); err != nil {
		return nil, err
	}
	size, corr := int32(binary.BigEndian.Uint32(head[:])), int32(binary.BigEndian.Uint32(head[4:]))
	if size < 4 || size > responseBytesMax || corr != l.correlationID {
		return nil, fmt.Errorf("invalid response: size %d, correlation id %d (expected %d)", size, corr, l.correlationID)
	}
	body, err := frame.ReadBody(l.in, int(size)-4, func(next int) error {
		return l.nc.SetReadDeadline(time.Now().Add(linkTimeout + time.Duration(next>>20)*time.Second))
	})
	if err != nil {
		return nil, fmt.Errorf("read from a coordinator: %w", err)
	}
	resp := req.ResponseKind()
	if resp.IsFlexible() && resp.Key() != int16(kmsg.ApiVersions) {
		body, err = frame.SkipTags(body)
		if err != nil {
			return nil, err
		}
	}
	if err := resp.ReadFrom(body); err != nil {
		return nil, fmt.Errorf("decode a coordinator's response: %w", err)
	}
	return resp, nil
}
