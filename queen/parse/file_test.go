package parse_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"queenmq/queen/parse"
)

func TestFileReadsUTF8AndUTF16(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "password")
	for content, want := range map[string]string{
		"pä \r\n":                           "pä ",
		"\ufeffpä":                          "pä",
		"\xff\xfep\x00\xe4\x00\r\x00\n\x00": "pä",
		"\xfe\xff\x00p\x00\xe4":             "pä",
	} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := parse.File("--flag", path); got != want || err != nil {
			t.Errorf("%q: got %q, %v; want %q", content, got, err, want)
		}
	}
	for content, want := range map[string]string{
		"p\x00\xe4\x00":                 "UTF-16 without a byte order mark",
		"\x00p\x00\xe4":                 "UTF-16 without a byte order mark",
		"\xff\xfep":                     "not valid UTF-16",
		"\xff\xfe\x00\x00p\x00\x00\x00": "save it as UTF-8",
		"p\x00x":                        "NUL bytes",
		"\n":                            "is empty",
	} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := parse.File("--flag", path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %q, %v; want an error with %q", content, got, err, want)
		}
	}
}

func TestFileErrorsShowPathsButNoSecrets(t *testing.T) {
	t.Parallel()
	const content, unsure, shown = "looks like the content", "may be content rather than a path", ""
	for value, want := range map[string]string{
		"-----BEGIN PRIVATE KEY----- c2VjcmV0":    content,
		"first line\nsecond line":                 content,
		`{"keys":[{"kty":"oct","k":"c2VjcmV0"}]}`: content,
		"Bearer eyJhbGciOiJIUzI1NiJ9.e30.c2ln":    content,
		"LS0tLS1CRUdJTiBQUklWQVRFIEtFWS0tLS0t":    content,
		"hunter2":                                 unsure,
		"hunter2\n":                               unsure,
		"my.secret":                               unsure,
		"/k3J+x/9Qw==":                            unsure,
		strings.Repeat("s3cret", 100):             unsure,
		"./password":                              shown,
		"~/password":                              shown,
		"certs/tls.key":                           shown,
		filepath.Join(t.TempDir(), "a", "b"):      shown,
		t.TempDir():                               shown,
	} {
		_, err := parse.File("--flag", value)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), value) != (want == shown) {
			t.Errorf("%q: %v", value, err)
		}
	}
}
