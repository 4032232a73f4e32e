package openapi

import (
	"errors"
	"strings"
	"testing"

	"queenmq/queen/api"
)

// A typo must not silently drop a rule from the document.
func TestTyposAreReported(t *testing.T) {
	t.Parallel()
	for want, v := range map[string]any{
		"unknown keyword minimun": value{of: 0, tag: "minimun=1"},
		"no field nme":            view{of: api.User{}, required: "nme"},
		"no field users.nme":      view{of: api.UserList{}, without: "users.nme"},
		"no field people.name":    view{of: api.UserList{}, optional: "people.name"},
		"no field keyBase":        view{of: api.Header{}, exactlyOne: []string{"key keyBase"}},
		"invalid character":       raw(`{"type": }`),
	} {
		var g generator
		g.schema(v)
		if err := errors.Join(g.mistakes...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", v, err, want)
		}
	}
}
