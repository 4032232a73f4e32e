package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
)

// decompressProduced is decompress for a batch that a producer has just sent. It
// also rejects data that the Go decoders read but the Java client or librdkafka
// does not: batches are served as they were sent, so such a batch would stop
// those consumers at its offset. Stored batches are exempt, because an older
// broker may have accepted them.
//
// zstd needs no extra check. Both clients use libzstd, which reads concatenated
// and skippable frames, and zstdDecoder has the same window limit.
func decompressProduced(dst []byte, codec int8, src []byte, limit int) ([]byte, error) {
	var err error
	switch codec {
	case codecGzip:
		dst, err = gunzip(dst[:0], src, limit, false)
		return dst, decompressError(err, codec, limit)
	case codecSnappy:
		err = checkXerialVersion(src)
	case codecLZ4:
		err = checkLZ4Frame(src)
	}
	if err != nil {
		return nil, decompressError(err, codec, limit)
	}
	return decompress(dst, codec, src, limit)
}

// checkXerialVersion rejects the stream versions that snappy-java rejects.
func checkXerialVersion(src []byte) error {
	if len(src) < xerialHeaderLen || !bytes.HasPrefix(src, xerialMagic) {
		return nil
	}
	if version := int32(binary.BigEndian.Uint32(src[len(xerialMagic):])); version < 1 {
		return fmt.Errorf("xerial header has version %d; Java consumers need at least 1", version)
	}
	return nil
}

// Parts of the LZ4 frame and block formats.
const (
	lz4HeaderLen          = 7 // magic, flags, block size code, checksum
	lz4HasContentChecksum = 0x04
	lz4HasContentSize     = 0x08
	lz4HasBlockChecksums  = 0x10
	lz4Uncompressed       = 1 << 31 // in a block's length
	lz4MatchMin           = 4
	lz4FinalLiteralsMin   = 5  // after a block's last match
	lz4LastMatchMargin    = 12 // from the start of the last match to the block size
)

var (
	errLZ4Truncated  = errors.New("the frame is truncated")
	errLZ4EmptyBlock = errors.New("the frame has an empty block, where Java consumers stop reading")
	errLZ4BlockEnd   = errors.New("a block has a match closer to its end than the LZ4 block format allows")
)

// checkLZ4Frame checks that src is exactly one frame: Java ignores anything after
// the first frame, and librdkafka fails on it. The decoder checks the flags and
// checksums.
func checkLZ4Frame(src []byte) error {
	if len(src) < lz4HeaderLen || binary.LittleEndian.Uint32(src) != lz4Magic {
		return errors.New("the data does not start with a standard LZ4 frame")
	}
	optional := func(flag byte, length int) int {
		if src[4]&flag == 0 {
			return 0
		}
		return length
	}
	blockSize := 1 << (8 + 2*(src[5]>>4&7))
	at := lz4HeaderLen + optional(lz4HasContentSize, 8)
	for {
		if at+4 > len(src) {
			return errLZ4Truncated
		}
		header := binary.LittleEndian.Uint32(src[at:])
		at += 4
		if header == 0 { // end mark
			break
		}
		n := int(header &^ lz4Uncompressed)
		switch {
		case n == 0:
			return errLZ4EmptyBlock
		case n > len(src)-at:
			return errLZ4Truncated
		case header&lz4Uncompressed == 0:
			if err := checkLZ4Block(src[at:at+n], blockSize); err != nil {
				return err
			}
		}
		at += n + optional(lz4HasBlockChecksums, 4)
	}
	switch rest := len(src) - at - optional(lz4HasContentChecksum, 4); {
	case rest < 0:
		return errLZ4Truncated
	case rest > 0:
		return fmt.Errorf("%d bytes follow the first frame; compress each batch as one frame", rest)
	}
	return nil
}

// checkLZ4Block applies the end-of-block rules, which liblz4 enforces and the Go
// decoder does not.
func checkLZ4Block(block []byte, blockSize int) error {
	decoded := 0
	for at := 0; at < len(block); {
		token := block[at]
		var literals, match int
		literals, at = lz4Length(block, at+1, token>>4)
		at += literals
		if at == len(block) {
			switch {
			case decoded+literals == 0:
				return errLZ4EmptyBlock
			case decoded > 0 && literals < lz4FinalLiteralsMin:
				return errLZ4BlockEnd
			}
			return nil
		}
		decoded += literals
		if decoded > blockSize-lz4LastMatchMargin {
			break
		}
		match, at = lz4Length(block, at+2, token&15) // after the match offset
		decoded += match + lz4MatchMin
	}
	return errLZ4BlockEnd
}

// lz4Length reads a length that starts in a token's nibble and may continue at block[at].
func lz4Length(block []byte, at int, nibble byte) (length, next int) {
	length = int(nibble)
	for more := nibble == 15; more && at < len(block); at++ {
		length += int(block[at])
		more = block[at] == 255
	}
	return length, at
}
