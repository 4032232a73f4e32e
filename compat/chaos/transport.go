package chaos

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"queenmq/cmd/queen/login"
)

// transport is how the clients of a run connect and log in. The zero value uses neither TLS nor login.
type transport struct {
	login *login.Config
	http  *http.Client // with the TLS settings of login
}

// send makes one API request. It waits for the response as long as ctx allows.
func (t transport) send(ctx context.Context, addr, method, path string, body any) (status int, text []byte, err error) {
	if body != nil {
		text, err = json.Marshal(body)
		if err != nil {
			return 0, nil, err
		}
	}
	if !strings.HasPrefix(path, "/") {
		path = "/api/v1/" + path
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+addr+path, bytes.NewReader(text))
	if err != nil {
		return 0, nil, err
	}
	t.login.Apply(req)
	if t.http == nil {
		t.http = http.DefaultClient
	}
	resp, err := t.http.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	text, err = io.ReadAll(resp.Body)
	return resp.StatusCode, text, err
}

// kafkaOptions returns the options for TLS and login, followed by more. A dialer among those must
// use t.login.Dial.
func (t transport) kafkaOptions(more ...kgo.Opt) []kgo.Opt {
	own := []kgo.Opt{kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) { return t.login.Dial(ctx, addr) })}
	if mechanism := t.login.SASL(); mechanism != nil {
		own = append(own, kgo.SASL(mechanism))
	}
	return append(own, more...)
}

// onlyAt makes a client send every request to one broker, whichever broker is the leader. Any Queen
// broker serves any partition. The versions are capped because from ApiVersions v5 a client names
// the broker it expects, and a different broker rejects it.
func (t transport) onlyAt(addr string) []kgo.Opt {
	return t.kafkaOptions(kgo.SeedBrokers(addr), kgo.MaxVersions(kversion.V4_0_0()),
		kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) { return t.login.Dial(ctx, addr) }))
}
