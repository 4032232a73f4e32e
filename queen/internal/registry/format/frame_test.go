package format

import (
	"bytes"
	"fmt"
	"testing"
)

const (
	guid     = "\x01ABCDEFGHIJKLMNOP"
	guidText = "GUID 41424344-4546-4748-494a-4b4c4d4e4f50"
	seven    = "\x00\x00\x00\x00\x07"
)

var frames = []struct{ header, data, want, shown string }{
	{"", seven + "x", "id 7 [] x", ""},
	{"", guid + "x", "id 0 [] ", ""},
	{"", "\x00\xff\x00\x00\x07x", "id 0 [] ", ""},
	{seven, "", "id 7 [0] ", "id 7"},
	{guid, seven, guidText + " [0] " + seven, guidText},
	{guid + "\x04\x02\x00", "x", guidText + " [4 2 0] x", guidText + ", message indexes [1 0]"},
	{"text", seven + "x", "id 7 [] x", ""},
	{guid[:16], "x", errHeader.Error(), ""},
	{guid + "\x04\x02", "x", errHeader.Error(), ""},
	{guid + "\x00\x00", "x", errHeader.Error(), ""},
	{seven + "\xfe\xff\xff\xff\x7f", "x", errHeader.Error(), ""},
}

func TestAValidHeaderComesBeforeAPrefix(t *testing.T) {
	for _, c := range frames {
		f, err := SplitFrame([]byte(c.header), []byte(c.data))
		got := fmt.Sprintf("%v %v %s", f.ID, f.Indexes, f.Payload)
		if err != nil {
			got = err.Error()
		}
		if shown := DescribeFrame(KeyHeader, []byte(c.header)); got != c.want || shown != c.shown {
			t.Errorf("header %q, data %q: got %q, shown as %q", c.header, c.data, got, shown)
		}
	}
	if f, _ := SplitFrame([]byte(seven), nil); f.ID != (SchemaID{}) || DescribeFrame("other", []byte(seven)) != "" {
		t.Error("a tombstone or another header names a schema")
	}
}

func FuzzSplit(f *testing.F) {
	for _, c := range frames {
		f.Add([]byte(c.header), []byte(c.data))
	}
	f.Fuzz(func(t *testing.T, header, data []byte) {
		got, err := SplitFrame(header, data)
		if !bytes.HasSuffix(data, got.Payload) || got.ID.Number < 0 || err != nil && DescribeFrame(ValueHeader, header) != "" {
			t.Errorf("%+v, %v", got, err)
		}
	})
}
