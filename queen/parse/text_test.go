package parse

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestText(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"": "", "a": "a", "\xff": "\xff", "\ufeff": "", "\xff\xfe": "", "\ufeffé\xff": "é\xff", "\uff01": "\uff01",
		"\xff\xfe\xe9\x00\x3d\xd8\x00\xde": "é😀", "\xfe\xff\x00\xe9\xd8\x3d\xde\x00": "é😀",
		"\xff\xfe\xfd\xff": "\ufffd", "\xfe\xff\xff\xfd": "\ufffd", "\ufeff\ufffd": "\ufffd", "\ufffd": "\ufffd",
	} {
		if err := iotest.TestReader(Text(iotest.OneByteReader(strings.NewReader(in))), []byte(want)); err != nil {
			t.Errorf("%q: %v", in, err)
		}
	}
	for _, in := range []string{"\xff\xfea", "\xff\xfe\x3d\xd8", "\xff\xfe\x3d\xd8a\x00", "\xff\xfe\xfd\xff\x3d\xd8", "\xfe\xff\xfd\xff\xde\x00"} {
		if got, err := io.ReadAll(Text(strings.NewReader(in))); !errors.Is(err, ErrUTF16) {
			t.Errorf("%q: got %q, %v; want ErrUTF16", in, got, err)
		}
	}
}

// queen produce sends lines as they arrive, even if the first is shorter than a byte order mark.
func TestTextDoesNotWaitForMoreThanAShortLine(t *testing.T) {
	t.Parallel()
	more := strings.NewReader("b\n")
	n, err := Text(io.MultiReader(strings.NewReader("a\n"), more)).Read(make([]byte, 10))
	if n != 2 || err != nil || more.Len() == 0 {
		t.Errorf("read %d bytes, %v; want only the first line", n, err)
	}
}
