//go:build release

package write_test

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

// Random transactions on two brokers must be atomic and report the same results as the
// model, with the dedup cache on and off.
func TestTransactionsAgreeWithAModel(t *testing.T) {
	t.Parallel()
	for name, mode := range map[string]func(*queen.Config){
		"cache on":  func(*queen.Config) {},
		"cache off": func(c *queen.Config) { c.DedupCacheOff = true },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := storetest.Isolated(t)
			brokers := []*enginetest.Broker{enginetest.Open(t, db, mode), enginetest.Open(t, storetest.Open(t, db), mode)}
			round := 0
			rapid.Check(t, func(t *rapid.T) {
				round++
				checkTransactions(t, brokers, fmt.Sprint(round, "-"))
			})
		})
	}
}
