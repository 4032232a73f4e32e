package localpg

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestStartProgressLogsOnlyUnexpectedErrors(t *testing.T) {
	t.Parallel()
	for state, wantError := range map[readiness]bool{recovering: false, silent: true} {
		var log strings.Builder
		s := &Server{cfg: Config{Log: slog.New(slog.NewTextHandler(&log, nil))}, pgDir: t.TempDir()}
		s.logStarting(t.Context(), time.Second, state, errors.New("FATAL"))
		if got := log.String(); !strings.Contains(got, "database is starting") || strings.Contains(got, "FATAL") != wantError {
			t.Errorf("state %d logged %q; want the error included: %t", state, got, wantError)
		}
	}
}
