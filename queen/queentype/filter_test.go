package queentype

import (
	"strings"
	"testing"
	"time"
)

func TestFiltersThatCouldCoverTooMuchAreRefused(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		given        map[string]string
		list, change string // the start of each error
	}{
		{map[string]string{"error": " 100% _ ", "from": "-1h", "to": "2026-01-02 14:00+01", "partition": "eu"}, "", ""},
		{map[string]string{"error": " "}, "error is empty", "error is empty"},
		{map[string]string{"error": "a\x00"}, "error must be UTF-8", "error must be UTF-8"},
		{map[string]string{"error": strings.Repeat("a", filterTextMax+1)}, "error has 4097 bytes", "error has 4097 bytes"},
		{map[string]string{"partition": ""}, "", "partition is empty"},
		{map[string]string{"to": ""}, "to must be", "to must be"},
		{map[string]string{"to": "2026-01-02"}, "", ""},
		{map[string]string{"from": "01/02/2026"}, "from must be", "from must be"},
		{map[string]string{"from": "-1h", "to": "-2h"}, "from is 2026-01-02T11:00:00Z, which is after", "from is 2026-01-02T11:00:00Z, which is after"},
	} {
		for use, want := range map[FilterUse]string{ToList: c.list, ToChange: c.change} {
			if _, err := ParseFilter(c.given, use, now); (err == nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), want) {
				t.Errorf("%q with use %d: got %v, want %q", c.given, use, err, want)
			}
		}
	}
	if f, err := ParseFilter(map[string]string{"to": "0001-01-01T00:00:00Z"}, ToChange, now); err != nil || f == (Filter{}) {
		t.Errorf("the zero time has become no filter: %v", err)
	}
}
