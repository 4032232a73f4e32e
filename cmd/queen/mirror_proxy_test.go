//go:build long

package main

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/proxy"
)

// behind returns a session whose mirror reads the source through a proxy. The proxy passes each
// response to the rewrites, which may change it or block.
func (s mirrorSession) behind(rewrites ...func(kmsg.Response)) mirrorSession {
	address := proxy.TCP(s, func(_ context.Context, client net.Conn) { s.relay(client, rewrites) }).Addr()
	proxied := s // the handler reads s concurrently
	proxied.proxy = address.String()
	return proxied
}

// relay serves a connection until either side closes it.
func (s mirrorSession) relay(client net.Conn, rewrites []func(kmsg.Response)) {
	broker, err := net.Dial("tcp", s.source.kafka)
	if err != nil {
		s.Error(err)
		return
	}
	defer broker.Close()
	for request := readKafkaFrame(client); request != nil; request = readKafkaFrame(client) {
		writeKafkaFrame(broker, request)
		response := readKafkaFrame(broker)
		if response == nil {
			return
		}
		resp := kmsg.ResponseForKey(int16(binary.BigEndian.Uint16(request)))
		resp.SetVersion(int16(binary.BigEndian.Uint16(request[2:])))
		header := 4
		if resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16() {
			header++
		}
		if resp.ReadFrom(response[header:]) == nil { // otherwise it refuses the version of ApiVersions
			for _, rewrite := range rewrites {
				rewrite(resp)
			}
			advertise(resp, int32(client.LocalAddr().(*net.TCPAddr).Port))
			response = resp.AppendTo(slices.Clone(response[:header]))
		}
		writeKafkaFrame(client, response)
	}
}

// readKafkaFrame returns nil if the connection has ended.
func readKafkaFrame(conn net.Conn) []byte {
	var size uint32
	if binary.Read(conn, binary.BigEndian, &size) != nil {
		return nil
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil
	}
	return frame
}

func writeKafkaFrame(conn net.Conn, frame []byte) {
	_, _ = conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...)) // the next read fails too
}

// advertise keeps the client on the proxy's port.
func advertise(resp kmsg.Response, port int32) {
	switch r := resp.(type) {
	case *kmsg.MetadataResponse:
		for i := range r.Brokers {
			r.Brokers[i].Port = port
		}
	case *kmsg.FindCoordinatorResponse:
		r.Port = port
		for i := range r.Coordinators {
			r.Coordinators[i].Port = port
		}
	}
}

// on returns a rewrite for one kind of response.
func on[R kmsg.Response](rewrite func(R)) func(kmsg.Response) {
	return func(resp kmsg.Response) {
		if r, ok := resp.(R); ok {
			rewrite(r)
		}
	}
}

// withoutTopicIDs is Kafka 3.9 with an inter.broker.protocol.version below 2.8.
func withoutTopicIDs(resp kmsg.Response) {
	switch r := resp.(type) {
	case *kmsg.MetadataResponse:
		for i := range r.Topics {
			r.Topics[i].TopicID = [16]byte{}
		}
	case *kmsg.ApiVersionsResponse:
		for i, k := range r.ApiKeys {
			if k.ApiKey == kmsg.OffsetFetch.Int16() {
				r.ApiKeys[i].MaxVersion = 9
			}
		}
	}
}

// withoutRequest is a source that is too old for a request.
func withoutRequest(key kmsg.Key) func(kmsg.Response) {
	return on(func(r *kmsg.ApiVersionsResponse) {
		r.ApiKeys = slices.DeleteFunc(r.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key.Int16() })
	})
}

// gate holds responses back while it is closed.
type gate struct{ sync.RWMutex }

// close returns the function that opens the gate again, and may be called repeatedly.
func (g *gate) close() (open func()) {
	g.Lock()
	return sync.OnceFunc(g.Unlock)
}

func (g *gate) pass(kmsg.Response) {
	g.RLock()
	defer g.RUnlock()
}
