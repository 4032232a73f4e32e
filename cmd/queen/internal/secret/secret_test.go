package secret

import (
	"io"
	"testing"
)

func TestOnlyThePasswordIsHidden(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ input, message, want string }{
		{"postgres://postgres:postgres@db/x", "bad postgres://postgres:postgres@db/x; use postgres://ROLE:PASSWORD@HOST", "bad postgres://postgres:***@db/x; use postgres://ROLE:PASSWORD@HOST"},
		{`--x=http://a:p@/s"s@h`, `is "http://a:p@/s\"s@h"`, `is "http://a:***@h"`},
		{"http://a:long-password@h", `name "http://a:long-p"`, `name "http://a:***"`},
		{"V=host=h password='a b' user=u", "host=h password='a b' user=u, not password='PASSWORD'", "host=h password='*** user=u, not password='PASSWORD'"},
		{"ann:x@host:9092", "dial ann:x@host:9092", "dial ann:***@host:9092"},
		{"https://h/keys?api_key=abc&v=1", "https://h/keys?api_key=abc&v=1", "https://h/keys?api_key=***&v=1"},
		{"User:ann@example.com", "no User:ann@example.com", "no User:ann@example.com"},
	} {
		if got := NewWriter(io.Discard, []string{c.input}).Hide(c.message); got != c.want {
			t.Errorf("%s: got %s, want %s", c.input, got, c.want)
		}
	}
}
