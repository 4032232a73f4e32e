package admin

import (
	"reflect"
	"testing"

	"queenmq/queen"
)

// Otherwise adapt would silently replace the part.
func TestQueensEngineHasEveryPart(t *testing.T) {
	t.Parallel()
	for part := range reflect.TypeFor[engine]().Fields() {
		if !reflect.TypeFor[*queen.Engine]().Implements(part.Type) {
			t.Errorf("queen.Engine lacks a method of %s", part.Type)
		}
	}
}
