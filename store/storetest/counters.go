package storetest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// Counters are the 32-bit counters of a server, each as the next value that it assigns.
type Counters struct {
	TransactionID, MultiXactID, MemberOffset uint32
}

// Entries in one segment file of pg_xact, pg_multixact/offsets and pg_multixact/members, with the
// default block size. The documentation of pg_resetwal has these numbers.
const (
	segmentBytes        = 32 * 8192
	xactsPerSegment     = 1 << 20
	multiXactPerSegment = 1 << 16
	membersPerSegment   = 52352
)

// Counters returns the server's counters. It forces a checkpoint.
func (s *Server) Counters(t testing.TB) (c Counters) {
	t.Helper()
	out := s.Run(t, nil, "psql", "-XAtq", "-F", " ", "-c", "CHECKPOINT", "-c",
		"SELECT split_part(next_xid, ':', 2), next_multixact_id, next_multi_offset FROM pg_control_checkpoint()")
	if _, err := fmt.Sscan(string(out), &c.TransactionID, &c.MultiXactID, &c.MemberOffset); err != nil {
		t.Fatalf("read the counters from %q: %v", out, err)
	}
	return c
}

// SkipTo restarts the server with higher counters, as if other transactions had used the values in
// between. Tables age by the difference, which must stay below 2^31.
func (s *Server) SkipTo(t testing.TB, c Counters) {
	t.Helper()
	var oldest uint32
	out := s.Run(t, nil, "psql", "-XAt", "-c", "SELECT datminmxid FROM pg_database ORDER BY mxid_age(datminmxid) DESC LIMIT 1")
	if _, err := fmt.Sscan(string(out), &oldest); err != nil {
		t.Fatalf("read the oldest multixact from %q: %v", out, err)
	}
	s.Stop(t, "fast")
	s.Run(t, nil, "pg_resetwal", "-x", fmt.Sprint(c.TransactionID), "-m", fmt.Sprintf("%d,%d", c.MultiXactID, oldest),
		"-O", fmt.Sprint(c.MemberOffset), s.data())
	s.ensureSegment(t, "pg_xact", c.TransactionID/xactsPerSegment)
	s.ensureSegment(t, "pg_multixact/offsets", c.MultiXactID/multiXactPerSegment)
	s.ensureSegment(t, "pg_multixact/offsets", oldest/multiXactPerSegment) // or an emergency vacuum starts
	s.ensureSegment(t, "pg_multixact/members", c.MemberOffset/membersPerSegment)
	s.Start(t)
}

// ensureSegment creates or extends a segment file with zeros. The server reads the page of each
// counter when it starts.
func (s *Server) ensureSegment(t testing.TB, dir string, number uint32) {
	t.Helper()
	path := filepath.Join(s.data(), dir, fmt.Sprintf("%04X", number))
	content, err := os.ReadFile(path)
	if err == nil || os.IsNotExist(err) {
		err = os.WriteFile(path, append(content, make([]byte, segmentBytes-len(content))...), 0o600)
	}
	if err == nil && s.cred != nil {
		err = os.Chown(path, int(s.cred.Uid), int(s.cred.Gid))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// ApproachWraparound moves the counters of a new server so far that each wraps around after the
// given number of values. All databases end up frozen, so the server is healthy.
func (s *Server) ApproachWraparound(t testing.TB, left Counters) {
	t.Helper()
	s.Run(t, nil, "psql", "-X", "-c", "ALTER DATABASE template0 ALLOW_CONNECTIONS true")
	// An id that is 2^31 behind counts as being ahead, so the way takes three steps.
	const third = 1 << 32 / 3
	s.freeze(t)
	for _, c := range []Counters{
		{third, third, 1},
		{2 * third, 2 * third, 1},
		{-left.TransactionID, -left.MultiXactID, -left.MemberOffset},
	} {
		s.SkipTo(t, c)
		s.freeze(t)
	}
}

func (s *Server) freeze(t testing.TB) {
	t.Helper()
	s.Run(t, nil, "vacuumdb", "--all", "--freeze")
}
