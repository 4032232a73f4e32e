//go:build release

package localpg

import (
	"context"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
)

var freePort = netip.MustParseAddrPort("127.0.0.1:0")

func login(ctx context.Context, url string) error {
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	return conn.Close(ctx)
}

func admit(t *testing.T, s *Server) string {
	t.Helper()
	if err := store.Migrate(t.Context(), store.Config{URL: s.URL()}); err != nil {
		t.Fatal(err)
	}
	url, err := s.AdmitApplications(t.Context(), store.DefaultSchema)
	if err != nil {
		t.Fatal(err)
	}
	return url
}

func TestTCPAdmitsOnlyTheApplicationWithItsPassword(t *testing.T) {
	t.Parallel()
	dir := openTempDir(t)
	broker, _ := startChild(t, dir, true, true)
	kill(t, broker) // its server stays, without a TCP port
	socket, _ := URLOf(dir)
	if err := os.WriteFile(filepath.Join(dir, "pg", "pg_hba.conf"), []byte(hba+"host all all 127.0.0.1/32 trust\n"), 0o600); err != nil {
		t.Fatal(err) // pg_upgrade leaves such a rule
	}
	s := startAtOnce(t, Config{DataDir: dir, ApplicationAddr: freePort, Settings: map[string]string{"log_statement": "ddl"}})
	url := admit(t, s)
	for url, want := range map[string]string{
		url: "", socket: "",
		strings.Replace(url, s.tcp.password, "wrong", 1):   "28P01",
		strings.Replace(url, applicationRole, roleName, 1): "28000",
	} {
		if err := login(t.Context(), url); code(err) != want || (err == nil) != (want == "") {
			t.Errorf("%s: got %v, want SQLSTATE %q", url, err, want)
		}
	}
	if log := ask(t, s, "SELECT pg_read_file(pg_current_logfile())"); strings.Contains(log, s.tcp.password) {
		t.Error("the server has logged the password")
	}
	if got := ask(t, s, "SELECT rolcreatedb::text FROM pg_roles WHERE rolname = 'queen_app'"); got != "false" {
		t.Error("the role can create databases on a server that is not ephemeral")
	}

	killed := s.PID()
	_ = syscall.Kill(killed, syscall.SIGKILL)
	poll.Until(t, "a login after PostgreSQL's restart", func() bool { return s.PID() != killed && login(t.Context(), url) == nil })

	again := Config{DataDir: dir, ApplicationAddr: s.tcp.addr}
	stop(t, s)
	s = start(t, again)
	if got := admit(t, s); got != url {
		t.Errorf("the URL changed from %s to %s", url, got)
	}
	stop(t, s)
	_ = os.Remove(filepath.Join(dir, passwordFile))
	if err := login(t.Context(), admit(t, start(t, again))); err != nil || login(t.Context(), url) == nil {
		t.Errorf("want only the new password to work; its error is %v", err)
	}
}

func TestTCPRefusesABadAddressOrPassword(t *testing.T) {
	t.Parallel()
	busy, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(freePort))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = busy.Close() }()
	dir := openTempDir(t)
	if err := os.WriteFile(filepath.Join(dir, passwordFile), []byte("short"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, addr := range map[string]netip.AddrPort{"choose another": busy.Addr().(*net.TCPAddr).AddrPort(), "must hold 16": freePort} {
		if _, err := Start(t.Context(), Config{DataDir: dir, ApplicationAddr: addr}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", addr, err, want)
		}
	}
	public := Config{DataDir: dir, ApplicationAddr: netip.MustParseAddrPort("192.0.2.1:0")}
	if err := public.withDefaults().validate(); err == nil {
		t.Error("a public address is valid")
	}
}

func TestTCPPortIsInUseWhileNoServerListens(t *testing.T) {
	t.Parallel()
	tcp := tcpAccess{addr: freePort}
	if err := tcp.reserve(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer tcp.release()
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Close(socket) }()
	if err := syscall.Bind(socket, &syscall.SockaddrInet4{Addr: tcp.addr.Addr().As4(), Port: int(tcp.addr.Port())}); err == nil {
		t.Error("another socket could bind the port")
	}
}

// PostgreSQL prefers an exact overload in public to a built-in function or operator that needs a cast.
func TestSuperuserRunsNoCodeOfTheApplication(t *testing.T) {
	t.Parallel()
	dir := openTempDir(t)
	s := startAtOnce(t, Config{DataDir: dir, ApplicationAddr: freePort})
	conn, err := pgx.Connect(t.Context(), admit(t, s))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	ask(t, s, "SELECT queen.grant_push('queen_app', 'shop.')::text") // a start compares the grantee of such a grant
	const fails = ` LANGUAGE plpgsql AS $$ BEGIN RAISE 'called by %', current_user; END $$;`
	_, err = conn.Exec(t.Context(), `CREATE FUNCTION public.pg_sequence_last_value(oid) RETURNS bigint`+fails+
		`CREATE FUNCTION same(regrole, regrole) RETURNS boolean`+fails+
		`CREATE OPERATOR public.= (FUNCTION = same, LEFTARG = regrole, RIGHTARG = regrole)`)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := DiskFull(t.Context(), dir); err != nil {
		t.Errorf("the disk guard: %v", err)
	}
	if _, err := s.AdmitApplications(t.Context(), store.DefaultSchema); err != nil {
		t.Errorf("the next start: %v", err)
	}
}

func TestAnEventTriggerThatFailsTheGrantIsNamed(t *testing.T) {
	t.Parallel()
	s := startAtOnce(t, Config{DataDir: openTempDir(t)})
	admit(t, s)
	if err := s.execute(t.Context(), `CREATE TABLE public.ddl_log (tag text);
		CREATE FUNCTION public.log_ddl() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO ddl_log VALUES (tg_tag); END';
		CREATE EVENT TRIGGER audit ON ddl_command_end EXECUTE FUNCTION public.log_ddl()`); err != nil {
		t.Fatal(err)
	}
	if _, err := s.AdmitApplications(t.Context(), store.DefaultSchema); err == nil || !strings.Contains(err.Error(), `event trigger "audit" failed`) {
		t.Errorf("got %v", err)
	}
}
