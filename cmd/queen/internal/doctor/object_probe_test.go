package doctor

import (
	"context"
	"errors"
	"strings"
	"testing"

	"queenmq/store/objects"
)

// unwritableStore fails each Put with err.
type unwritableStore struct {
	objects.Store
	err error
}

func (s unwritableStore) Put(context.Context, string, ...[]byte) error { return s.err }
func (unwritableStore) Delete(context.Context, string) error           { return nil }

func TestFailedProbeNamesItsCauseAndEffects(t *testing.T) {
	refusal := errors.New("access denied")
	for _, c := range []struct {
		err         error
		authority   bool
		detail, fix string
	}{
		{refusal, true, "the store refuses writes, so new records stay in PostgreSQL: access denied", "permissions"},
		{refusal, false, "stay in PostgreSQL, and objects from before the database's last restart are not deleted", "permissions"},
		{context.DeadlineExceeded, true, "writes to the store time out", "network"},
	} {
		var r report
		probeWrites(t.Context(), unwritableStore{err: c.err}, c.authority, &r)
		if len(r.findings) != 1 || !strings.Contains(r.findings[0].Detail, c.detail) || !strings.Contains(r.findings[0].Fix, c.fix) {
			t.Errorf("got %v, want %q and a fix with %q", r.findings, c.detail, c.fix)
		}
	}
}
