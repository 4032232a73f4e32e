package dbcall

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"queenmq/queen/queentype"
	"queenmq/store"
)

func TestClientErrorsHideConnectionDetails(t *testing.T) {
	t.Parallel()
	cause := errors.New("failed to connect to `user=secret database=d`: /run/x/.s.PGSQL.5432")
	err := Wrap("append", fmt.Errorf("append: %w: %w", store.ErrUnavailable, cause))
	if err.Error() != "database unavailable: append" || !errors.Is(err, queentype.ErrUnavailable) || !errors.Is(err, cause) || !AlreadyLogged(err) {
		t.Errorf("%v", err)
	}
	if got := Cause(err).Error(); !strings.Contains(got, "user=secret") || strings.Count(got, "database unavailable") != 1 {
		t.Errorf("logged cause: %s", got)
	}
}
