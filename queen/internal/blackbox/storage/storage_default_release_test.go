//go:build release

package storage_test

import (
	"fmt"
	"testing"

	"queenmq/queen/internal/storagelimit"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestAStatedStorageLimitOverridesTheDefault(t *testing.T) {
	t.Parallel()
	for what, stated := range map[string]int64{"a higher limit": 5 * storagelimit.DefaultBytesMin, "no limit": unlimited} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			l := openLimited(t, storetest.Isolated(t), 0)
			applies := func(bytes int64) {
				t.Helper()
				l.untilUse(fmt.Sprint("the limit is ", bytes), func(u store.StorageUse) bool { return u.MaxBytes == max(bytes, 0) })
			}
			applies(storagelimit.DefaultBytesMin)
			other := openLimited(t, l.DB, stated)
			applies(stated)
			l.must(openLimited(t, l.DB, 0).push("jobs", 1), other.Close(t.Context()))
			applies(storagelimit.DefaultBytesMin)
		})
	}
}
