package sqlfunc

import (
	"slices"
	"strings"
	"testing"
)

func TestOnlyCallsGetTheSuffix(t *testing.T) {
	t.Parallel()
	s := FromNames([]string{"append_0a", "append_one_0a", "ack_0a"})
	for sql, want := range map[string]string{
		"":                                     "",
		"append(ack(1),append_one())":          "append_0a(ack_0a(1),append_one_0a())",
		"SELECT (queen.ack(1)).ack":            "SELECT (queen.ack_0a(1)).ack",
		"EXECUTE $$ack()$$":                    "EXECUTE $$ack_0a()$$",
		"array_append(a), ack_0a(), éack(), (": "array_append(a), ack_0a(), éack(), (",
		"SELECT ack.n, 'ack' FROM t ack (n)":   "SELECT ack.n, 'ack' FROM t ack (n)",
	} {
		if got := s.Resolve(sql); got != want {
			t.Errorf("%q became %q, want %q", sql, got, want)
		}
	}
}

func TestAnEditRenamesEveryFunction(t *testing.T) {
	t.Parallel()
	name := func(b string) string { return New(map[string]string{"a": "b()", "b": b, "c": "3"}).Name("a") }
	if first, again, edited := name("1"), name("1"), name("2"); first != again || first == edited {
		t.Errorf("the caller is %s, then %s, and %s after an edit of its callee", first, again, edited)
	}
}

func TestDefinitionsFollowTheirCalleesAndKeepTheirLines(t *testing.T) {
	t.Parallel()
	s := New(map[string]string{
		"a": "a()\nLANGUAGE sql c()",
		"b": "-- Header.\nb()\nAS $$\nb.x + a.x + a()$$",
		"c": "c()\nLANGUAGE sql b()",
	})
	var got []string
	for _, d := range s.Definitions() {
		got = append(got, strings.ReplaceAll(d.Name+" "+d.Text, s.suffix, "#"))
	}
	want := []string{"b# -- Header.\nb#()\nAS $$\n\n\nb#.x + a.x + a#()$$", "c# c#()\nLANGUAGE sql b#()", "a# a#()\nLANGUAGE sql c#()"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
