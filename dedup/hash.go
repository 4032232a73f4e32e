package dedup

import (
	"encoding/binary"

	"github.com/zeebo/xxh3"
)

// Hash identifies a client-supplied ID. It is the unseeded 128-bit xxh3 of the ID in canonical
// form: high half first, both halves big-endian. One Hash is stored per message, so this definition
// must never change.
//
// The zero Hash marks a minted message, which has no client-supplied ID. Minted messages are never
// duplicates, not even of each other.
type Hash [16]byte

// Of returns the hash of a client-supplied ID. It never returns the zero Hash: an xxh3 of 0 is
// mapped to 1, which adds a collision probability of 2^-128.
func Of(id []byte) Hash {
	return fromHalves(xxh3.Hash128(id))
}

func fromHalves(u xxh3.Uint128) (h Hash) {
	if u.Hi|u.Lo == 0 {
		u.Lo = 1
	}
	binary.BigEndian.PutUint64(h[:8], u.Hi)
	binary.BigEndian.PutUint64(h[8:], u.Lo)
	return h
}

// IsMinted reports whether h marks a message without a client-supplied ID.
func (h Hash) IsMinted() bool { return h == Hash{} }
