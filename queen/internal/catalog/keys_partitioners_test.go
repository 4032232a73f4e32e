package catalog

import (
	"testing"
)

func TestMurmur2IsKafkas(t *testing.T) {
	t.Parallel()
	// The vectors of Kafka's own UtilsTest.
	for key, want := range map[string]int32{
		"21": -973932308, "foobar": -790332482, "a-little-bit-long-string": -985981536,
		"a-little-bit-longer-string": -1486304829, "lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8": -58897971, "abc": 479470107,
	} {
		if got := int32(murmur2([]byte(key))); got != want {
			t.Errorf("murmur2(%q) = %d, want %d", key, got, want)
		}
	}
}

func TestLegacyMurmur2IsThatOfKafkaJS(t *testing.T) {
	t.Parallel()
	// The partitions that KafkaJS's own code gives these keys among 1,000,003.
	for key, want := range map[string]int32{
		"a": 593804, "ab": 405852, "abc": 663272, "abcd": 668243, "order-17": 359775, "customer-123456": 544208, "ÿÿÿÿÿ": 989658,
	} {
		if got := allHashes.sending([]byte(key), want, 1_000_003); got != 1<<4 {
			t.Errorf("%q matches the partitioners %b", key, got)
		}
	}
}
