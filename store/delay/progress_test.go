package delay

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAStalledRequestTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stalled := errors.New("stalled")
		ctx, cancel := WithProgressTimeout(t.Context(), time.Minute, stalled)
		defer cancel()
		for range 5 {
			<-time.After(59 * time.Second)
			ReportProgress(ctx)
		}
		last := time.Now()
		<-ctx.Done()
		if waited := time.Since(last); waited != time.Minute || !errors.Is(context.Cause(ctx), stalled) {
			t.Errorf("ended %s after the last step: %v", waited, context.Cause(ctx))
		}
	})
}
