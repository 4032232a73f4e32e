//go:build long

package broker

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestSavedIDThatAnotherBrokerHasTakenIsReplaced(t *testing.T) {
	t.Parallel()
	other := testConfig(t)
	first := other
	first.DataDir = t.TempDir()
	check(t, start(t, first).Close(t.Context()))
	taken := start(t, other).Engine().Cluster().Self

	id := start(t, first).Engine().Cluster().Self
	if saved, err := readIdentity(first.DataDir); taken != 1 || id != 2 || saved.BrokerID != 2 {
		t.Errorf("the brokers have the ids %d and %d, and %d is saved (%v); want 1, 2 and 2", taken, id, saved.BrokerID, err)
	}
}

// The broker may run as root, in a directory that PostgreSQL's user owns.
func TestIdentityIsNotWrittenThroughALink(t *testing.T) {
	t.Parallel()
	dir, outside := t.TempDir(), filepath.Join(t.TempDir(), "outside")
	check(t, os.Symlink(outside, identityFile(dir)+".new"))
	if err := (identity{}).write(dir); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("got %v, want a refusal of the link", err)
	}
}
