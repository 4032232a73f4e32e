package localpg

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
)

const (
	// tcpHBAFile replaces pg_hba.conf while the server has a TCP port. After pg_upgrade, that file
	// has the rules of initdb, which trust every role on the loopback interface.
	tcpHBAFile = "queen_hba.conf"
	tcpHBA     = hba + "host all " + applicationRole + " all scram-sha-256\n"
)

// tcpAccess is the TCP port for applications. Its zero value means that there is none.
type tcpAccess struct {
	addr        netip.AddrPort
	password    string
	reservation []net.Conn // see reserve
	socketLink  string     // the path that the socket has without a TCP port, if it differs
}

// host returns the value of listen_addresses.
func (t *tcpAccess) host() string {
	if !t.addr.IsValid() {
		return ""
	}
	return t.addr.Addr().String()
}

// localAddr returns the address at which this host reaches the port.
func (t *tcpAccess) localAddr() string {
	if t.addr.Addr().IsUnspecified() {
		return fmt.Sprint("127.0.0.1:", t.addr.Port())
	}
	return t.addr.String()
}

// prepareListeners creates the socket directory, and sets up the TCP port if one is configured.
// PostgreSQL has one port number for both, so a TCP port replaces s.cfg.Port.
func (s *Server) prepareListeners(ctx context.Context) (err error) {
	usualPort := s.cfg.Port
	if s.cfg.ApplicationAddr.IsValid() {
		if err := s.prepareTCP(ctx); err != nil {
			return err
		}
		s.cfg.Port = int(s.tcp.addr.Port())
	}
	s.socketDir, err = makeSocketDir(s.dataDir, s.cfg.Port, s.as)
	if err != nil || s.cfg.Port == usualPort {
		return err
	}
	// An orphaned server deletes its socket when it stops, so each launch creates the link.
	s.tcp.socketLink = socketPath(s.socketDir, usualPort)
	return nil
}

func (s *Server) prepareTCP(ctx context.Context) (err error) {
	s.tcp.addr = s.cfg.ApplicationAddr
	err = s.tcp.reserve(ctx)
	if err != nil && !s.orphanHasPort() {
		return fmt.Errorf("%w; choose another --postgres-addr, or port 0 for a free one", err)
	}
	s.tcp.password, err = s.applicationPassword()
	if err != nil {
		return err
	}
	return replaceFile(filepath.Join(s.pgDir, tcpHBAFile), s.as, tcpHBA)
}

// orphanHasPort reports whether the server of a killed broker still listens on the TCP port.
func (s *Server) orphanHasPort() bool {
	file, exists, _ := readPidfile(s.pgDir)
	return exists && file.host == s.tcp.host() && file.port == int(s.tcp.addr.Port()) && isServer(file.pid, s.pgDir)
}

// reserve binds the address, replaces port 0 with a free port, and keeps a connection to that port
// open. The kernel then gives the port to no program that asks for a free one, even while
// PostgreSQL restarts. PostgreSQL can still bind it, because it sets SO_REUSEADDR.
func (t *tcpAccess) reserve(ctx context.Context) error {
	listener, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(t.addr))
	if err != nil {
		return err
	}
	defer func() { _ = listener.Close() }()
	t.addr = netip.AddrPortFrom(t.addr.Addr().Unmap(), listener.Addr().(*net.TCPAddr).AddrPort().Port()) // Go reports 0.0.0.0 as [::]
	client, err := new(net.Dialer).DialContext(ctx, "tcp", t.localAddr())
	if err != nil {
		return err
	}
	for {
		accepted, err := listener.Accept()
		if err != nil {
			return errors.Join(err, client.Close())
		}
		if accepted.RemoteAddr().String() == client.LocalAddr().String() {
			t.reservation = []net.Conn{client, accepted}
			return nil
		}
		_ = accepted.Close() // an application that is waiting for the server
	}
}

// enableTCP adds the TCP port, if there is one, to the settings of a launch. It also links the
// socket's usual name to its new one, so that existing socket URLs keep working.
func (s *Server) enableTCP(settings map[string]string) error {
	if s.tcp.addr.IsValid() {
		settings["listen_addresses"], settings["hba_file"] = s.tcp.host(), filepath.Join(s.pgDir, tcpHBAFile)
	}
	if s.tcp.socketLink == "" {
		return nil
	}
	_ = os.Remove(s.tcp.socketLink) // Symlink fails if it remains
	return os.Symlink(socketPath("", s.cfg.Port), s.tcp.socketLink)
}

// release frees the port and removes the link.
func (t *tcpAccess) release() {
	for _, conn := range t.reservation {
		_ = conn.Close()
	}
	if t.socketLink != "" {
		_ = os.Remove(t.socketLink) // the next start removes a leftover
	}
}
