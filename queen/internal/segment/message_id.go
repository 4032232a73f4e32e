package segment

import (
	"crypto/rand"
	"encoding/binary"
	"time"

	"queenmq/queen/queentype"
)

const (
	idVersion     = 7
	idVariantBits = uint64(0b10) << 62
	idVariantMask = uint64(0b11) << 62
	idRandomMask  = uint64(1)<<61 - 1
	idTextLen     = 36
)

// NewIDBase generates a unique base from the time and 73 random bits. It is safe for
// concurrent use.
func NewIDBase(now time.Time) queentype.IDBase {
	var r [10]byte
	rand.Read(r[:]) // never fails: crypto/rand ends the process rather than return an error
	ms := uint64(now.UnixMilli()) & (1<<48 - 1)
	hi := ms<<16 | idVersion<<12 | uint64(binary.BigEndian.Uint16(r[8:]))&0xfff
	lo := idVariantBits | binary.BigEndian.Uint64(r[:8])&idRandomMask
	return queentype.IDBase{Hi: int64(hi), Lo: int64(lo)}
}

// validIDBase reports whether b has the layout above.
func validIDBase(b queentype.IDBase) bool {
	return uint64(b.Hi)>>12&0xf == idVersion && uint64(b.Lo)&(idVariantMask|1<<61) == idVariantBits
}

// ParseID parses a UUIDv7 in canonical form: 36 lower-case characters. The broker
// generates no other spelling, so no other spelling may match an id base.
func ParseID(text []byte) (hi, lo int64, ok bool) {
	if len(text) != idTextLen || text[14] != '0'+idVersion { // fast path for most client ids
		return 0, 0, false
	}
	var halves [2]uint64
	digits := 0
	for i, c := range text {
		if i == 8 || i == 13 || i == 18 || i == 23 {
			if c != '-' {
				return 0, 0, false
			}
			continue
		}
		var v byte
		switch {
		case '0' <= c && c <= '9':
			v = c - '0'
		case 'a' <= c && c <= 'f':
			v = c - 'a' + 10
		default:
			return 0, 0, false
		}
		halves[digits/16] = halves[digits/16]<<4 | uint64(v)
		digits++
	}
	if halves[0]>>12&0xf != idVersion || halves[1]&idVariantMask != idVariantBits {
		return 0, 0, false
	}
	return int64(halves[0]), int64(halves[1]), true
}
