package model

// KeyHashConfig is the topic config that states the hash by which all writers choose the partition of a key.
const KeyHashConfig = "queen.key.hash"

// The values of KeyHashConfig.
const (
	KeyHashDefault = "default" // murmur2 with order=key, and otherwise any
	KeyHashMurmur2 = "murmur2"
	KeyHashCRC32   = "crc32"
	KeyHashFNV1a   = "fnv1a"
	KeyHashAny     = "any" // writers choose; pushes use murmur2
)

const keyHashDoc = "The hash by which a topic's writers must choose the partition of a key. Other writes are refused. default is murmur2 with order=key, and otherwise any."

func keyHash(options any) any { return options.(interface{ KeyHash() string }).KeyHash() }
