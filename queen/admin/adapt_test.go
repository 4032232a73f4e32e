package admin

import (
	"reflect"
	"testing"

	"queenmq/queen"
)

func TestAFullEngineProvidesEveryPart(t *testing.T) {
	t.Parallel()
	parts := reflect.ValueOf(*adapt(new(queen.Engine)))
	for i := range parts.NumField() {
		if part := parts.Field(i); part.IsNil() || part.Elem().Type() != reflect.TypeFor[*queen.Engine]() {
			t.Errorf("%s does not come from the engine", parts.Type().Field(i).Name)
		}
	}
}
