package queentype

import "testing"

// An advised command may reach a broker of 0.8.0, for which a size of 0 deletes every message.
func TestAdviceNeverWritesARetentionSizeOfZero(t *testing.T) {
	t.Parallel()
	for stored, want := range map[int64]string{-1: "retentionBytes=-1", 0: "retentionBytes=1", 500: "retentionBytes=500"} {
		if got := OptionByKey("retentionBytes").Assignment(&QueueOptions{RetentionBytes: stored}); got != want {
			t.Errorf("%d is written as %s, want %s", stored, got, want)
		}
	}
}
