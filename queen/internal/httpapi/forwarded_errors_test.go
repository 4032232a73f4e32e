package httpapi

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"queenmq/queen/internal/forward"
	"queenmq/queen/queentype"
)

func TestAForwardedErrorGetsTheSameResponse(t *testing.T) {
	t.Parallel()
	all := []error{queentype.ErrIDHeld, queentype.ErrJobCanceled, context.Canceled, context.DeadlineExceeded, errors.New("a secret")}
	for _, row := range slices.Concat(refinedErrors, errorTable) {
		all = append(all, row.err)
	}
	for _, err := range all {
		local := fmt.Errorf("pop: %w", err)
		remote := forward.AsRemote(local)
		if got, want := problemOf(remote), problemOf(local); !reflect.DeepEqual(got, want) || !slices.Equal(appendCanceled(nil, remote), appendCanceled(nil, local)) {
			t.Errorf("got %#v, want %#v; add the error to the sentinels of package forward", got, want)
		}
	}
}
