//go:build release

package chaos

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

func TestProxyHoldsACallWhileItsRepeatPasses(t *testing.T) {
	t.Parallel()
	ctx := harness.Within(t, time.Minute)
	pg, proxy := postgres(t)
	direct := connect(ctx, t, pg.URL())
	if _, err := direct.Exec(ctx, "CREATE TABLE public.arrivals (n serial, who text)"); err != nil {
		t.Fatal(err)
	}
	const insert = "INSERT INTO public.arrivals (who) VALUES ($1)"
	arrivals := func() (who []string) {
		t.Helper()
		rows, err := direct.Query(ctx, "SELECT who FROM public.arrivals ORDER BY n")
		if err != nil {
			t.Fatal(err)
		}
		who, err = pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			t.Fatal(err)
		}
		return who
	}
	want := func(want ...string) {
		t.Helper()
		got := arrivals()
		if len(got) != len(want) {
			t.Fatalf("arrived: %q, want %q", got, want)
		}
		for i := range want {
			if got[i] != want[i] {
				t.Fatalf("arrived: %q, want %q", got, want)
			}
		}
	}

	first := connect(ctx, t, pg.URLAt(proxy.Addr()))
	if _, err := first.Exec(ctx, insert, "before"); err != nil {
		t.Fatal(err)
	}
	held := proxy.HoldNext("public.arrivals")
	if _, err := first.Exec(ctx, insert, "first"); err == nil {
		t.Fatal("the held call was answered")
	}
	if err := held.Caught(ctx); err != nil {
		t.Fatal(err)
	}
	want("before")
	repeat := connect(ctx, t, pg.URLAt(proxy.Addr()))
	if _, err := repeat.Exec(ctx, insert, "repeat"); err != nil {
		t.Fatal(err)
	}
	want("before", "repeat")
	if err := held.Release(ctx); err != nil {
		t.Fatal(err)
	}
	want("before", "repeat", "first")

	dropped := proxy.DropReplyOfNext("public.arrivals")
	if _, err := repeat.Exec(ctx, insert, "unheard"); err == nil {
		t.Fatal("the reply came through")
	}
	if err := dropped.Done(ctx); err != nil {
		t.Fatal(err)
	}
	want("before", "repeat", "first", "unheard")

	cut := connect(ctx, t, pg.URLAt(proxy.Addr()))
	proxy.Cut()
	if err := cut.Ping(ctx); err == nil {
		t.Fatal("a cut connection answers")
	}
	if err := connect(ctx, t, pg.URLAt(proxy.Addr())).Ping(ctx); err != nil {
		t.Fatal(err)
	}
}

// pgx sends a CancelRequest after it loses a connection, which must not abort a caught call.
func TestProxyDropsOnlyTheCancelOfACaughtCall(t *testing.T) {
	t.Parallel()
	ctx := harness.Within(t, time.Minute)
	pg, proxy := postgres(t)
	direct := connect(ctx, t, pg.URL())
	exec := func(sql string) {
		t.Helper()
		if _, err := direct.Exec(ctx, sql); err != nil {
			t.Fatal(err)
		}
	}
	// cancelOnceBlocked waits until the connection's statement waits for a lock, and cancels it.
	cancelOnceBlocked := func(c *pgx.Conn) {
		t.Helper()
		poll.Until(t, "the statement waits for the lock", func() (blocked bool) {
			if err := direct.QueryRow(ctx, "SELECT cardinality(pg_blocking_pids($1)) > 0", c.PgConn().PID()).Scan(&blocked); err != nil {
				t.Fatalf("the statement does not wait for the lock: %v", err)
			}
			return blocked
		})
		if err := c.PgConn().CancelRequest(ctx); err != nil {
			t.Fatal(err)
		}
	}
	exec("CREATE TABLE public.arrivals (who text)")
	exec("SELECT pg_advisory_lock(1)")
	const insert = "INSERT INTO public.arrivals SELECT $1::text FROM pg_advisory_xact_lock(1)"

	caught, other := connect(ctx, t, pg.URLAt(proxy.Addr())), connect(ctx, t, pg.URLAt(proxy.Addr()))
	dropped := proxy.DropReplyOfNext("public.arrivals")
	if _, err := caught.Exec(ctx, insert, "caught"); err == nil {
		t.Fatal("the reply came through")
	}
	cancelOnceBlocked(caught)

	result := make(chan error, 1)
	go func() {
		_, err := other.Exec(ctx, insert, "other")
		result <- err
	}()
	cancelOnceBlocked(other)
	if err, ok := errors.AsType[*pgconn.PgError](<-result); !ok || err.Code != "57014" {
		t.Fatalf("the other connection's statement ended with %v, want query_canceled", err)
	}

	exec("SELECT pg_advisory_unlock(1)")
	if err := dropped.Done(ctx); err != nil {
		t.Fatal(err)
	}
	var arrived []string
	if err := direct.QueryRow(ctx, "SELECT array_agg(who) FROM public.arrivals").Scan(&arrived); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(arrived, []string{"caught"}) {
		t.Errorf("arrived: %q, want only the caught call", arrived)
	}
}

func TestLinkSwallowsRefusesAndDeliversLate(t *testing.T) {
	t.Parallel()
	link, err := NewLink(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := link.Close(); err != nil {
			t.Error(err)
		}
	})
	link.Aim(echo(t))
	dial := func() net.Conn {
		t.Helper()
		c, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", link.Addr())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	say := func(c net.Conn, what string) {
		t.Helper()
		if _, err := io.WriteString(c, what); err != nil {
			t.Fatal(err)
		}
	}
	hear := func(c net.Conn, within time.Duration) (string, error) {
		t.Helper()
		if err := c.SetReadDeadline(time.Now().Add(within)); err != nil {
			t.Fatal(err)
		}
		buf := make([]byte, 64)
		n, err := c.Read(buf)
		return string(buf[:n]), err
	}
	const soon, surely = 50 * time.Millisecond, 10 * time.Second
	c := dial()
	for _, ways := range [][]Way{{There}, {Back}, {There, Back}} {
		say(c, "a")
		if got, err := hear(c, surely); got != "a" {
			t.Fatalf("heard %q %v", got, err)
		}
		link.Swallow(ways...)
		say(c, "late")
		if got, err := hear(c, soon); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("ways %v: heard %q %v through a black hole", ways, got, err)
		}
		link.Resume()
		if got, err := hear(c, surely); got != "late" {
			t.Fatalf("ways %v: heard %q %v after it", ways, got, err)
		}
	}
	link.Swallow(There, Back)
	say(c, "lost")
	link.Cut()
	link.Resume()
	if got, err := hear(c, surely); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("heard %q %v on a cut connection", got, err)
	}
	link.Refuse()
	if got, err := hear(dial(), surely); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("heard %q %v where connections are refused", got, err)
	}
	link.Admit()
	c = dial()
	say(c, "again")
	if got, err := hear(c, surely); got != "again" {
		t.Fatalf("heard %q %v", got, err)
	}
}

func TestProxyRunsNoCallBeforeItsSync(t *testing.T) {
	t.Parallel()
	ctx := harness.Within(t, harness.CaseMax)
	pg, proxy := postgres(t)
	direct, cut := connect(ctx, t, pg.URL()), connect(ctx, t, pg.URLAt(proxy.Addr())).PgConn()
	_, err := direct.Exec(ctx, "CREATE SEQUENCE public.calls")
	cut.Frontend().Send(&pgproto3.Parse{Query: "SELECT nextval('public.calls')"})
	cut.Frontend().Send(&pgproto3.Bind{})
	cut.Frontend().Send(&pgproto3.Execute{})
	if err := errors.Join(err, cut.Frontend().Flush(), cut.Conn().Close()); err != nil {
		t.Fatal(err)
	}
	poll.NoError(t, "the session has ended", func() error {
		return direct.QueryRow(ctx, "SELECT WHERE NOT EXISTS (SELECT FROM pg_stat_activity WHERE pid = $1)", cut.PID()).Scan()
	})
	var ran bool
	if err := direct.QueryRow(ctx, "SELECT is_called FROM public.calls").Scan(&ran); err != nil || ran {
		t.Errorf("the call ran: %t, %v", ran, err)
	}
}
