//go:build long

package upgrade

import (
	"cmp"
	"fmt"
	"go/types"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// breakingChanges lists the parts of the old packages' API that the current ones lack.
// A type may become an alias of a type in another package, under any name; its fields
// and methods are still compared. Constants may change their value.
func breakingChanges(old, current []*types.Package) (changes []string) {
	was, is := describeAPI(old, old), describeAPI(old, current)
	for _, name := range slices.Sorted(maps.Keys(was)) {
		if is[name] != was[name] {
			changes = append(changes, fmt.Sprintf("%s\n\twas: %s\n\tnow: %s", name, was[name], cmp.Or(is[name], "removed")))
		}
	}
	return changes
}

// api describes exported declarations as text that does not depend on where types are defined.
type api struct {
	public map[*types.TypeName]string // the released name of each defined type
	facts  map[string]string
}

// describeAPI describes what each name exported by released[i] means in packages[i].
func describeAPI(released, packages []*types.Package) map[string]string {
	a := api{map[*types.TypeName]string{}, map[string]string{}}
	objects := map[string]types.Object{}
	for i, p := range released {
		for _, name := range p.Scope().Names() {
			object := packages[i].Scope().Lookup(name)
			if object == nil || !object.Exported() {
				continue
			}
			objects[p.Path()+"."+name] = object
			_, isType := object.(*types.TypeName)
			if named, ok := types.Unalias(object.Type()).(*types.Named); ok && isType {
				a.public[named.Obj()] = p.Path() + "." + name
			}
		}
	}
	for name, object := range objects {
		a.facts[name] = fmt.Sprintf("%T %s", object, a.format(object.Type()))
		if _, ok := object.(*types.TypeName); ok {
			a.addType(name, object.Type())
		}
	}
	return a.facts
}

func (a api) addType(name string, t types.Type) {
	if types.Comparable(t) {
		a.facts[name+" =="] = "comparable"
	}
	if s, ok := t.Underlying().(*types.Struct); ok {
		a.addFields(name, s)
	} else {
		a.facts[name+" definition"] = a.format(t.Underlying())
	}
	for receiver, t := range map[string]types.Type{name: t, "*" + name: types.NewPointer(t)} {
		for method := range types.NewMethodSet(t).Methods() {
			if method.Obj().Exported() {
				a.facts["("+receiver+")."+method.Obj().Name()] = a.format(method.Type())
			}
		}
	}
}

// addFields covers direct fields only: a promoted field cannot be set in a composite literal.
func (a api) addFields(name string, s *types.Struct) {
	for i := range s.NumFields() {
		field := s.Field(i)
		if !field.Exported() {
			continue
		}
		// A program cannot name the type of some fields. Such a type may move, but must keep its own API.
		named, ok := types.Unalias(field.Type()).(*types.Named)
		if ok && a.public[named.Obj()] == "" && strings.HasPrefix(named.String(), "queenmq/") {
			a.facts[name+"."+field.Name()] = "a type without a released name"
			a.addType(name+"."+field.Name(), named)
		} else {
			a.facts[name+"."+field.Name()] = a.format(field.Type())
		}
		if tag := reflect.StructTag(s.Tag(i)).Get("json"); tag != "" {
			a.facts[name+"."+field.Name()+" JSON tag"] = tag
		}
	}
}

// format prints a type with aliases resolved and without parameter names.
func (a api) format(t types.Type) string {
	var parts []string
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		name := cmp.Or(a.public[t.Obj()], t.Origin().String())
		for arg := range t.TypeArgs().Types() {
			name += "[" + a.format(arg) + "]"
		}
		return name
	case *types.Pointer:
		return "*" + a.format(t.Elem())
	case *types.Slice:
		return "[]" + a.format(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), a.format(t.Elem()))
	case *types.Map:
		return fmt.Sprintf("map[%s]%s", a.format(t.Key()), a.format(t.Elem()))
	case *types.Chan:
		return fmt.Sprintf("chan(direction %d) %s", t.Dir(), a.format(t.Elem()))
	case *types.Signature:
		kind := "func"
		if t.Variadic() {
			kind = "variadic func"
		}
		return kind + a.format(t.Params()) + " " + a.format(t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			parts = append(parts, a.format(v.Type()))
		}
		return "(" + strings.Join(parts, ", ") + ")"
	case *types.Struct:
		for field := range t.Fields() {
			parts = append(parts, field.Name()+" "+a.format(field.Type()))
		}
		return "struct{" + strings.Join(parts, "; ") + "}"
	case *types.Interface:
		for method := range t.Methods() {
			parts = append(parts, method.Name()+" "+a.format(method.Type()))
		}
		return "interface{" + strings.Join(parts, "; ") + "}"
	default:
		return t.String()
	}
}
