package catalog

import (
	"encoding/binary"
	"hash/crc32"
	"hash/fnv"
)

// PartitionOfKey is where Queen and Java clients send a record with this key: murmur2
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

// partitionerSet has a bit for each row of partitioners. Samples store it, so add rows only at the end.
type partitionerSet uint8

const (
	byMurmur2      partitionerSet = 1
	anyPartitioner                = ^partitionerSet(0)
)

const (
	librdkafkaSetting = "partitioner=murmur2_random"
	kafkaJSSetting    = "createPartitioner: Partitioners.DefaultPartitioner"
	saramaSetting     = "Producer.Partitioner = sarama.NewMurmur2Partitioner"
	kafkaGoSetting    = "Balancer: kafka.Murmur2Balancer{}"
	goSettings        = saramaSetting + " in Sarama, or " + kafkaGoSetting + " in kafka-go"
)

// partitioners lists the hash partitioners of the common clients.
var partitioners = []struct {
	name      string
	setting   string // selects murmur2 in the clients that have this partitioner
	partition func(key []byte, n int) int
}{
	{"murmur2", "", PartitionOfKey},
	{"CRC32", librdkafkaSetting + " in librdkafka, or " + kafkaGoSetting + " in kafka-go", byCRC32},
	{"FNV-1a", goSettings, byFNV1a},
	{"the reference variant of FNV-1a", goSettings, func(key []byte, n int) int { return int(fnv1a(key)&0x7fffffff) % n }},
	{"KafkaJS's legacy partitioner", kafkaJSSetting + " in KafkaJS 2", func(key []byte, n int) int { return int(legacyMurmur2(key)&0x7fffffff) % n }},
}

// matching returns the partitioners that send a key to that one of n partitions. n is 0 for named partitions.
func matching(key []byte, partition int32, n int) (set partitionerSet) {
	for i, p := range partitioners {
		if n > 0 && p.partition(key, n) == int(partition) {
			set |= 1 << i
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
