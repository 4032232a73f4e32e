//go:build long

package console

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"queenmq/queen/internal/registry"
	"queenmq/queen/internal/registry/format"
)

func TestSchemasAreIndented(t *testing.T) {
	t.Parallel()
	for got, want := range map[string]string{
		indentJSON(`{"a" :[{"b":"\"{,","c":[1.0,2]}],"d":{}}`):          "{\n\t\"a\": [\n\t\t{\"b\": \"\\\"{,\", \"c\": [1.0, 2]}\n\t],\n\t\"d\": {}\n}",
		indentProtobuf(`option a = ';{'; message M { int32 n = 1; }; `): "option a = ';{';\nmessage M {\n\tint32 n = 1;\n};",
		indentProtobuf("message M {} // a; b"):                          "message M {} // a; b",
	} {
		if got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}

func FuzzIndent(f *testing.F) {
	f.Add(`{"a":[{"b":"\"{,","c":[1.0,2]}],"d":{}}`)
	f.Add(`option a = ';{'; message M { int32 n = 1; };`)
	f.Fuzz(func(t *testing.T, text string) {
		visible := func(s string) string { return strings.Join(strings.Fields(s), "") }
		for _, got := range []string{indentJSON(text), indentProtobuf(text), layOutProtobuf(text)} {
			if visible(got) != visible(text) {
				t.Errorf("more than spaces changed: %q", got)
			}
			diffLines(text, got)
		}
	})
}

func TestADifferenceKeepsManyChangesApart(t *testing.T) {
	t.Parallel()
	var before, after strings.Builder
	for i := range 3000 {
		fmt.Fprintln(&before, i, false)
		fmt.Fprintln(&after, i, i%20 == 10)
	}
	kinds := map[string]int{}
	for _, row := range diffLines(before.String(), after.String()).Rows {
		kinds[row.Kind]++
	}
	if got := fmt.Sprint(kinds); got != "map[added:150 removed:150 same:1500 skipped:151]" {
		t.Error(got)
	}
}

func TestLargeSchemasHaveBoundedViews(t *testing.T) {
	for name, text := range map[string]string{
		"deep":      strings.Repeat("[", format.JSONDepthMax) + strings.Repeat("0,0,0,1,", format.TokensMax/4) + "1" + strings.Repeat("]", format.JSONDepthMax),
		"long line": `"` + strings.Repeat("é1", format.BytesMax/3) + `"`,
		"lines":     "x" + strings.Repeat("\n", format.BytesMax) + "1",
	} {
		from, to := new(registry.Version), new(registry.Version)
		from.Text, to.Text = text, strings.ReplaceAll(text, "1", "2")
		var start, end runtime.MemStats
		runtime.ReadMemStats(&start)
		diff := viewSchema(from, to).Diff
		runtime.ReadMemStats(&end)
		allocated := (end.TotalAlloc - start.TotalAlloc) >> 20
		if !diff.Truncated || len(diff.Rows) > diffRowsMax || diff.bytes > schemaShownBytes+diffLineBytesMax || allocated > 200 {
			t.Errorf("%s: %d rows of %d bytes, %d MiB allocated", name, len(diff.Rows), diff.bytes, allocated)
		}
		if view := viewSchema(nil, to); !view.Truncated || len(view.Source) > schemaShownBytes {
			t.Errorf("%s: %d bytes are shown", name, len(view.Source))
		}
	}
}

func TestAProtobufComparisonIgnoresLayout(t *testing.T) {
	t.Parallel()
	version := func(text string) *registry.Version {
		v := new(registry.Version)
		v.Type, v.Text = registry.Protobuf, text
		return v
	}
	from := version("syntax = \"proto3\";\r\n\r\n// A parcel; it's {small}.\r\nmessage M\r\n{\r\n    map<string, int32> sizes = 1 [deprecated = true]; /* old\r\n   one */\r\n  repeated  .a.B\r\n b = 2;\r\n string s = 3 [json_name = \"a  b\"];\r\n}\r\n")
	const dense = "syntax=\"proto3\";// A parcel; it's {small}.\nmessage M{map < string,int32 >sizes=1[ deprecated=true ] ;/* old\n one */repeated .a.B b=2;string s=3[json_name=\"a  b\"];}"
	for text, want := range map[string]string{
		dense:                                     "",
		strings.Replace(dense, "b=2", "b=4", 1):   "removed \trepeated .a.B b = 2;added \trepeated .a.B b = 4;",
		strings.Replace(dense, "a  b", "a b", 1):  "removed \tstring s = 3 [json_name = \"a  b\"];added \tstring s = 3 [json_name = \"a b\"];",
		strings.Replace(dense, "small", "big", 1): "removed // A parcel; it's {small}.added // A parcel; it's {big}.",
	} {
		var got string
		for _, row := range viewSchema(from, version(text)).Diff.Rows {
			if row.Kind == "added" || row.Kind == "removed" {
				got += row.Kind + " " + row.Text
			}
		}
		if got != want {
			t.Errorf("%s:\n got %q\nwant %q", text, got, want)
		}
	}
}
