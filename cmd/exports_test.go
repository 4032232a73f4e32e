package cmd_test

import (
	"go/token"
	"go/types"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// A released export must stay for good. So no command rewrites the list: add each name by hand.
func TestExportedNamesAreListed(t *testing.T) {
	t.Parallel()
	const path = "testdata/exports.txt"
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	listed, exported := strings.Fields(string(text)), exportedNames(t)
	if !slices.IsSorted(listed) {
		t.Fatalf("cmd/%s is out of order: run LC_ALL=C sort -o cmd/%[1]s cmd/%[1]s", path)
	}
	if added := without(exported, listed); added != "" {
		t.Errorf("make these names internal, or promise them by adding them to cmd/%s, in sorted order:\n%s", path, added)
	}
	if removed := without(listed, exported); removed != "" {
		t.Errorf("restore these names or, if no release has them, delete them from cmd/%s:\n%s", path, removed)
	}
}

// without returns the names that the sorted list others lacks, one per line.
func without(names, others []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, found := slices.BinarySearch(others, name)
		return found
	}), "\n")
}

// exportedNames returns the exported declarations of the public packages, and the exported fields and
// methods of all types that a program can reach through them, in order.
func exportedNames(t *testing.T) []string {
	t.Helper()
	names, seen := map[string]bool{}, map[types.Type]bool{}
	nameOf := func(o types.Object) string { return strings.TrimPrefix(o.Pkg().Path(), module) + "." + o.Name() }
	for _, pkg := range publicPackages(t) {
		for _, name := range slices.DeleteFunc(pkg.Scope().Names(), func(name string) bool { return !token.IsExported(name) }) {
			object := pkg.Scope().Lookup(name)
			names[nameOf(object)] = true
			visitExposed(object.Type(), seen, func(named *types.Named) {
				if named.Obj().Pkg() != nil { // not error
					addMembers(names, nameOf(named.Obj()), named)
				}
			})
		}
	}
	return slices.Sorted(maps.Keys(names))
}

func addMembers(names map[string]bool, owner string, typ types.Type) {
	var members []types.Object
	switch typ := typ.(type) {
	case *types.Named:
		addMembers(names, owner, typ.Underlying())
		for method := range typ.Methods() {
			members = append(members, method)
		}
	case *types.Interface:
		for method := range typ.Methods() {
			members = append(members, method)
		}
	case *types.Struct:
		for field := range typ.Fields() {
			members = append(members, field)
			if _, isNamed := types.Unalias(field.Type()).(*types.Named); field.Exported() && !isNamed {
				addMembers(names, owner+"."+field.Name(), field.Type())
			}
		}
	case *types.Slice:
		if s, ok := typ.Elem().(*types.Struct); ok {
			addMembers(names, owner, s)
		}
	}
	for _, member := range members {
		if member.Exported() {
			names[owner+"."+member.Name()] = true
		}
	}
}
