package httpauth

import (
	"encoding/base64"
	"strings"
	"testing"
)

func TestParseAuthorization(t *testing.T) {
	t.Parallel()
	for header, want := range map[string]credentials{
		"Basic YTpiOmM=": {user: "a", password: "b:c"}, "bearer  YTpiOmM": {user: "a", password: "b:c"}, "Bearer a.b.c": {token: "a.b.c"},
		"Basic a.b.c": {}, "Basic YQ==": {}, "Digest YTpi": {}, "Bearer": {}, "Basic " + strings.Repeat("YTpi", 1<<14): {},
	} {
		if got, ok := parseAuthorization(header); ok != (want != credentials{}) || ok && got != want {
			t.Errorf("%.40q: got %.40q, %t", header, got, ok)
		}
	}
}

func FuzzAuthorizationKeepsThePassword(f *testing.F) {
	f.Add("Bearer ??>>:..")
	f.Fuzz(func(t *testing.T, text string) {
		if c, _ := parseAuthorization(text); !strings.Contains(text, c.token) {
			t.Fatalf("invented the token %q", c.token)
		}
		for _, encoding := range []*base64.Encoding{base64.StdEncoding, base64.RawURLEncoding} {
			c, ok := parseAuthorization("Bearer " + encoding.EncodeToString([]byte("ann:"+text)))
			if len(text) < 1<<15 && (!ok || c != credentials{user: "ann", password: text}) {
				t.Fatalf("got %q, %t", c, ok)
			}
		}
	})
}
