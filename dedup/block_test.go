package dedup

import (
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"
)

// keysLike draws n keys that are either uniformly distributed or heavily skewed.
func keysLike(t *rapid.T, label string, n int) []uint64 {
	rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, label), 1))
	base, shape := rng.Uint64(), rapid.SampledFrom([]string{"spread", "low", "high", "near", "few"}).Draw(t, label+" shape")
	keys := make([]uint64, n)
	for i := range keys {
		switch shape {
		case "spread":
			keys[i] = rng.Uint64()
		case "low":
			keys[i] = rng.Uint64() >> 50
		case "high":
			keys[i] = ^(rng.Uint64() >> 50)
		case "near":
			keys[i] = base + uint64(i)
		case "few":
			keys[i] = base + uint64(rng.IntN(1+n/4))
		}
	}
	return keys
}

func TestFullBufferIsHandedOffWithoutCopy(t *testing.T) {
	t.Parallel()
	var h hot
	for i := range blockIDsMax {
		h.add(uint64(i)<<leafBits, int64(i), 0)
	}
	first := &h.keys[0]
	if cap(h.keys) != blockIDsMax {
		t.Fatalf("doubling came to %d, not to a block of %d", cap(h.keys), blockIDsMax)
	}
	if b := h.seal(); &b.keys[0] != first {
		t.Error("the keys were copied")
	}
	h.add(1<<leafBits, 0, 0)
	if n := h.bytes(); n > 72 {
		t.Errorf("a buffer of one id takes %d bytes", n)
	}
	if b := h.seal(); cap(b.keys) != 1 {
		t.Errorf("a block of one id has room for %d", cap(b.keys))
	}
}

func TestBlockSizeIsPinned(t *testing.T) {
	t.Parallel()
	var h hot
	for i := range blockIDsMax {
		h.add(uint64(i)<<leafBits, int64(i), 0)
	}
	if n := h.seal().bytes(); n != 4096*8+256*8+96+8 {
		t.Errorf("a full block is counted as %d bytes", n)
	}
}
