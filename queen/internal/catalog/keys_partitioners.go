package catalog

import (
	"encoding/binary"
	"hash/crc32"
	"hash/fnv"
	"math/bits"
	"slices"

	"queenmq/queen/queentype"
)

// PartitionOfKey is where Java clients send a record with this key: murmur2
// of the key, its sign bit cleared, modulo the number of partitions
// (org.apache.kafka.clients.producer.internals.BuiltInPartitioner).
func PartitionOfKey(key []byte, n int) int {
	return int(murmur2(key)&0x7fffffff) % n
}

// murmur2 is Austin Appleby's MurmurHash2 with the seed Kafka uses.
func murmur2(b []byte) uint32 {
	const m, r = 0x5bd1e995, 24
	h := uint32(0x9747b28c) ^ uint32(len(b))
	for len(b) >= 4 {
		k := binary.LittleEndian.Uint32(b) * m
		k = (k ^ k>>r) * m
		h = h*m ^ k
		b = b[4:]
	}
	switch len(b) {
	case 3:
		h ^= uint32(b[2]) << 16
		fallthrough
	case 2:
		h ^= uint32(b[1]) << 8
		fallthrough
	case 1:
		h = (h ^ uint32(b[0])) * m
	}
	h = (h ^ h>>13) * m
	return h ^ h>>15
}

// partitioners lists the hash partitioners of the common clients, the most widely used first. Topics store the names.
var partitioners = [...]struct {
	name      string
	partition func(key []byte, n int) int
}{
	{queentype.KeyHashMurmur2, PartitionOfKey},
	{queentype.KeyHashCRC32, byCRC32},
	{queentype.KeyHashFNV1a, byFNV1a},
	{"fnv1a-reference", func(key []byte, n int) int { return int(fnv1a(key)&0x7fffffff) % n }},
	{"kafkajs-legacy", func(key []byte, n int) int { return int(legacyMurmur2(key)&0x7fffffff) % n }},
}

// hashSet has a bit for each row of partitioners.
type hashSet uint8

const (
	byMurmur2 hashSet = 1
	allHashes hashSet = 1<<len(partitioners) - 1
)

// hashesNamed ignores a name that is no hash.
func hashesNamed(names ...string) (set hashSet) {
	for i, p := range partitioners {
		if slices.Contains(names, p.name) {
			set |= 1 << i
		}
	}
	return set
}

func (s hashSet) names() (names []string) {
	for ; s != 0; s &= s - 1 {
		names = append(names, s.name())
	}
	return names
}

func (s hashSet) single() bool { return s&(s-1) == 0 }

// name returns the name of the first hash. The set must not be empty.
func (s hashSet) name() string { return partitioners[bits.TrailingZeros8(uint8(s))].name }

// partition returns the one of n partitions that the first hash gives a key. The set must not be empty.
func (s hashSet) partition(key []byte, n int) int {
	return partitioners[bits.TrailingZeros8(uint8(s))].partition(key, n)
}

// sending returns those of the hashes that send a key to that one of n partitions.
func (s hashSet) sending(key []byte, partition int32, n int) (set hashSet) {
	for ; s != 0; s &= s - 1 {
		if s.partition(key, n) == int(partition) {
			set |= s & -s
		}
	}
	return set
}

func byCRC32(key []byte, n int) int { return int(crc32.ChecksumIEEE(key) % uint32(n)) }

func byFNV1a(key []byte, n int) int {
	p := int(int32(fnv1a(key))) % n
	return max(p, -p)
}

func fnv1a(key []byte) uint32 {
	h := fnv.New32a()
	h.Write(key)
	return h.Sum32()
}

// legacyMurmur2 is the hash of KafkaJS 1. Unlike murmur2, it multiplies in floating point and mixes the last bytes in twice.
func legacyMurmur2(key []byte) uint32 {
	multiply := func(x uint32) uint32 { return uint32(int64(float64(int32(x)) * 0x5bd1e995)) }
	h := 0x9747b28c ^ uint32(len(key))
	var word uint32
	for i := 0; i < len(key); i += 4 {
		var padded [4]byte
		copy(padded[:], key[i:])
		word = binary.LittleEndian.Uint32(padded[:])
		k := multiply(word)
		h = multiply(h) ^ multiply(k^k>>24)
	}
	if len(key)%4 > 0 {
		h = multiply(h ^ word)
	}
	h = multiply(h ^ h>>13)
	return h ^ h>>15
}
