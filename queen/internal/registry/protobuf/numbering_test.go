package protobuf

import "testing"

func TestOnlyAnUnusedMessageAfterAMapIsMisread(t *testing.T) {
	t.Parallel()
	const labels = `map<string, string> labels = 1; `
	for members, want := range map[string]string{
		labels + `message A {}`:                                   "M.A",
		labels + `message A { A next = 1; }`:                      "M.A",
		labels + `message A { message B {} } A a = 2;`:            "M.A.B",
		`message A { ` + labels + `message B {} }`:                "M.A.B",
		`message A { message B {} } ` + labels:                    "",
		`message A { ` + labels + `} message B {}`:                "",
		labels + `message A {} oneof o { A a = 2; }`:              "",
		`map<string, A> all = 1; message A {}`:                    "",
		labels + `message A { enum E { X = 0; } } A.E e = 2;`:     "",
		labels + `message LabelsEntryPlaceholder {}`:              "",
		labels + `message A {} } message Other { M.A nested = 1;`: "",
	} {
		if got := NumberingOf(parse(t, input(proto3+`message M { `+members+` }`))).Misread; got != want {
			t.Errorf("%s: %q, want %q", members, got, want)
		}
	}
}
