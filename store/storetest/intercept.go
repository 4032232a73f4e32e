package storetest

import (
	"bytes"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/compat/testkit/proxy"
	"queenmq/store"
)

// Intercept opens another database on the schema of db, through a proxy. Once per
// round trip, when PostgreSQL has responded, the proxy calls hook with the last bytes
// of the request. The response is held until hook returns, and the connection is
// closed if it returns false. Calls for different connections are concurrent.
func Intercept(t testing.TB, db *store.DB, hook func(request []byte) bool) *store.DB {
	t.Helper()
	return openThrough(t, db, func(client, server net.Conn) { intercept(client, server, hook) })
}

// CountReceived opens another database on the schema of db, and counts the bytes that PostgreSQL sends to it.
func CountReceived(t testing.TB, db *store.DB) (*store.DB, *atomic.Int64) {
	t.Helper()
	received := new(atomic.Int64)
	return openThrough(t, db, func(client, server net.Conn) {
		var wg sync.WaitGroup
		wg.Go(func() { proxy.Copy(server, client, func([]byte) bool { return true }) })
		proxy.Copy(client, server, func(data []byte) bool {
			received.Add(int64(len(data)))
			return true
		})
		wg.Wait()
	}), received
}

func openThrough(t testing.TB, db *store.DB, relay func(client, server net.Conn)) *store.DB {
	t.Helper()
	cfg := db.Config()
	server, err := pgconn.ParseConfig(cfg.URL)
	if err != nil {
		t.Fatal(err)
	}
	_, socket := pgconn.NetworkAddress(server.Host, server.Port)
	dir := proxy.Unix(t, filepath.Base(socket), proxy.To("unix", socket, relay))
	cfg.URL = strings.Replace(cfg.URL, "host="+server.Host, "host="+dir, 1)
	return OpenConfig(t, cfg)
}

func intercept(client, server net.Conn, hook func([]byte) bool) {
	var request atomic.Pointer[[]byte]
	var wg sync.WaitGroup
	wg.Go(func() {
		proxy.Copy(server, client, func(data []byte) bool {
			data = bytes.Clone(data)
			request.Store(&data)
			return true
		})
	})
	proxy.Copy(client, server, func([]byte) bool {
		r := request.Swap(nil)
		return r == nil || hook(*r)
	})
	wg.Wait()
}
