package schedule

// Another broker may finish any number of a set's ready partitions, and a claim finds that out for one at a
// time. So after a few such misses, one query checks the next partitions. The checks grow while most of
// their partitions miss, so their cost is in proportion to what they remove.

// Limits of checks, in partitions.
const (
	checkAfterMisses = 3
	checkMin         = 16
	checkMax         = 1000
	checkGrowth      = 4
)

// check is the state of a set's checks.
type check struct {
	misses  int // since a pop was last served
	size    int // of the next check, if above checkMin
	running bool
}

// start returns the size of a check that is due, or 0.
func (c *check) start(ready int) int {
	if c.running || c.misses < checkAfterMisses || ready < checkMin {
		return 0
	}
	c.running = true
	return max(c.size, checkMin)
}

func (c *check) ended(checked, misses int) {
	if 2*misses > checked {
		*c = check{misses: c.misses, size: min(checkGrowth*checked, checkMax)}
	} else {
		*c = check{}
	}
}
