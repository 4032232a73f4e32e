package fairshare

import (
	"slices"
	"strconv"
	"testing"
)

func fill(c *Counter, user string) (n int) {
	for ; c.Fits(user, 1); n++ {
		c.Add(user, 1)
	}
	return n
}

func TestEachGreedyUserLeavesSpaceForTheNext(t *testing.T) {
	c := New(100)
	if got := []int{fill(c, "a"), fill(c, "b"), fill(c, "c")}; !slices.Equal(got, []int{100, 50, 25}) {
		t.Errorf("three users got %v", got)
	}
	if c.Fits("a", 1) || !c.Fits("a", 0) || !c.Fits("a", -1) {
		t.Error("a user above its share must be able to keep or reduce it, but not to grow")
	}
	for i := range 100 {
		fill(c, strconv.Itoa(i))
	}
	if c.Total() > 200 {
		t.Errorf("all users hold %d", c.Total())
	}
	for user, n := range c.byUser {
		c.Add(user, -n)
	}
	if c.Total() != 0 || len(c.byUser) != 0 {
		t.Errorf("%d and %v remain after all was returned", c.Total(), c.byUser)
	}
}
