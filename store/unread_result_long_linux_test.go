//go:build release

package store_test

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/store/storetest"
)

// A sole broker that freezes during a large fetch has no peer that would end its session.
func TestServerEndsASessionWhoseResultIsNotRead(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t)
	free, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(free.Addr().String())
	s.Run(t, nil, "psql", "-c", `ALTER SYSTEM SET listen_addresses = '127.0.0.1'`, "-c", `ALTER SYSTEM SET port = `+port)
	_ = free.Close()
	s.URL = fmt.Sprintf("host=127.0.0.1 port=%s user=postgres dbname=postgres sslmode=disable", port)
	s.Restart(t, "fast")
	db := storetest.OpenConfig(t, s.Config(t, nil))
	app := storetest.Pool(t, db)
	exec(t, app, `CREATE TABLE public.orders (id integer)`)

	_ = db.Long(t.Context(), time.Hour, func(ctx context.Context, conn *pgx.Conn) error {
		rows, _ := conn.Query(ctx, `SELECT repeat('x', 1000000) FROM cluster, generate_series(1, 100)`)
		defer rows.Close()
		awaitSession(t, app, `pid = $1 AND wait_event = 'ClientWrite'`, conn.PgConn().PID())
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		if _, err := app.Exec(ctx, `CREATE INDEX CONCURRENTLY ON public.orders (id)`); err != nil {
			t.Errorf("the application's index build: %v", err)
		}
		return nil
	})
}
