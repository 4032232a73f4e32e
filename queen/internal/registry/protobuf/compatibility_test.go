//go:build long

package protobuf

import (
	"fmt"
	"strings"
	"testing"

	"queenmq/queen/internal/registry/format"
)

// wantProblems checks a change in both directions. An empty string stands for a compatible change.
func wantProblems(t *testing.T, before, after format.Input, backward, forward string) {
	t.Helper()
	reader, writer := parse(t, after), parse(t, before)
	for i, want := range []string{backward, forward} {
		check := format.Check{Forward: i == 1}
		reader.Reads(writer, &check)
		if (want == "") != (len(check.Problems) == 0) || !strings.Contains(fmt.Sprint(check.Problems), want) {
			t.Errorf("from %s to %s, forward %t: %v, want %q", before.Text, after.Text, check.Forward, check.Problems, want)
		}
		reader, writer = writer, reader
	}
}

func TestTypesChangeWithinTheirGroup(t *testing.T) {
	t.Parallel()
	groups := map[string]int{}
	for i, group := range []string{"int32 int64 uint32 uint64 bool E", "sint32 sint64", "string bytes", "fixed32 sfixed32", "fixed64 sfixed64", "float", "double", "M", "N"} {
		for name := range strings.FieldsSeq(group) {
			groups[name] = i
		}
	}
	with := func(name string) format.Input {
		return input(proto3 + "enum E { A = 0; } message N {} message M { " + name + " a = 1; }")
	}
	for before := range groups {
		for after := range groups {
			want := ""
			if groups[before] != groups[after] {
				want = before + ", and add a field with a new number"
			}
			wantProblems(t, with(before), with(after), want, want)
		}
	}
}

func TestChangesOfAMessage(t *testing.T) {
	t.Parallel()
	const a, b, label = "bool a = 1;", "bool b = 2;", "M.a: the label of field 1 changed"
	for _, c := range [][5]string{
		{proto3, a, b, "", ""},
		{proto3, a, "optional bool renamed = 1;", "", ""},
		{proto3, "optional " + a, "", "", ""},
		{proto3, "enum E { A = 0; B = 1; } E e = 1;", "enum F { C = 0; } F e = 1;", "", ""},
		{proto3, "message A {} message B {}", "message B {} message A {}", "", ""},
		{proto3, "message A {}", "message B {}", "M.A: the message was removed", "M.B: the message is new"},
		{proto2, "", "required " + a, "M.a: the field is new and required", "M.a: the field is new and required"},
		{proto2, "required " + a, "", "M.a: the required field was removed", "M.a: the required field was removed"},
		{proto2, "required " + a, "optional " + a, label, label},
		{proto2, "optional " + a, "repeated " + a, label, label},
		{proto2, "optional string a = 1;", "required string a = 1;", label + " from optional to required", ""},
		{proto3, a, "repeated " + a, "", label + " from optional to repeated"},
		{proto3, "string a = 1; M m = 2;", "repeated bytes a = 1; repeated M m = 2;", "", ""},
		{proto2, "optional group G = 1 {}", "message G {} optional G g = 1;", "from group M.G to message M.G", "from group"},
		{proto3, "map<int32, string> a = 1;", "map<int64, bytes> renamed = 1;", "", ""},
		{proto3, "map<int32, M> a = 1;", "", "", ""},
		{proto3, "map<int32, M> a = 1;", "map<string, M> a = 1;", "to map<string", "to map<string"},
		{proto3, "map<bool, M> a = 1;", "map<bool, bool> a = 1;", "to map<bool, bool>", "to map<bool, bool>"},
		{proto3, "map<bool, M> a = 1;", "repeated M a = 1;", "the type", "the type"},
		{proto3, a, "oneof o {" + a + "}", "", ""},
		{proto3, "oneof o {" + a + b + "}", "oneof renamed {" + a + b + "}", "", ""},
		{proto3, "oneof o {" + a + b + "}", "", "", ""},
		{proto3, "oneof o {" + a + "}", "oneof o {" + b + "}", "M.a: the field was removed from its oneof", "M.b: the field is new in its oneof"},
		{proto3, a + b, "oneof o {" + a + b + "}", "M.b: the field now shares the oneof o with a", ""},
		{proto3, "oneof o {" + a + "} oneof p {" + b + "}", "oneof o {" + a + b + "}", "now shares", ""},
		{proto3, "oneof o {" + a + b + "}", "oneof o {" + a + "}" + b, "", "M.b: the field no longer shares"},
	} {
		wantProblems(t, input(c[0]+"message M {"+c[1]+"}"), input(c[0]+"message M {"+c[2]+"}"), c[3], c[4])
	}
	wantProblems(t, input("package a;"), input("package b;"), `from "a" to "b"`, `from "a" to "b"`)
}

func TestImportedMessagesAreComparedIfTheyAreUsed(t *testing.T) {
	t.Parallel()
	with := func(imported string) format.Input {
		return input(`import "i"; message M { map<bool, p.A> a = 1; }`, "i", proto3+"package p; message A { A a = 1; B b = 2; }"+imported)
	}
	before, want := with("message B { bool zip = 1; } message Unused {}"), "p.B.zip: the type of field 1 changed from bool to string"
	wantProblems(t, before, with("message B {}"), "", "")
	wantProblems(t, before, with("message B { string zip = 1; }"), want, want)
}

func TestAComparisonStopsWithoutSteps(t *testing.T) {
	t.Parallel()
	check := new(format.Check)
	check.Spend(format.StepsMax - 100)
	parse(t, input("message M {"+numbered(100, "required M f# = #;")+"}")).Reads(parse(t, input("message M {}")), check)
	if !check.Exhausted() || len(check.Problems) > 0 {
		t.Errorf("the check went on: %v", check.Problems)
	}
}
