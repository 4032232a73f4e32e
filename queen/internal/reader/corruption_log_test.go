package reader

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"testing"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

func TestCancelledObjectReadIsNotLoggedAsAnOutage(t *testing.T) {
	t.Parallel()
	p := &catalog.Partition{Queue: &catalog.Queue{}}
	p.Queue.Desc.Store(&queentype.Queue{Name: "q"})
	for cause, want := range map[error]bool{context.Canceled: false, io.ErrUnexpectedEOF: true} {
		var log strings.Builder
		rd := &Reader{log: slog.New(slog.NewTextHandler(&log, nil))}
		rd.LogUnreadable(p, &dbcall.Error{Kind: queentype.ErrObjectStore, Cause: cause})
		if logged := log.Len() > 0; logged != want {
			t.Errorf("%v: logged %q", cause, log.String())
		}
	}
}
