package share

import "testing"

// The hashes are stored, so another function would let two records of a key run at once after an upgrade.
func TestKeyHashesNeverChange(t *testing.T) {
	t.Parallel()
	got := [...]int64{KeyHash(nil), KeyHash([]byte{}), KeyHash([]byte("abc"))}
	if want := [...]int64{0, 0x2d06800538d394c2, 0x78af5f94892f3950}; got != want {
		t.Errorf("got %#x, want %#x", got, want)
	}
}
