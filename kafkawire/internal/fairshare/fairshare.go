// Package fairshare divides a broker-wide limit among users, so that no user can exhaust it for
// the others.
//
// A user may hold the limit minus half of what all other users hold. A single user therefore gets
// the whole limit, a second one at least half of it, and so on. The total stays below twice the
// limit.
package fairshare

// Counter tracks the usage of one limit. It is not safe for concurrent use.
type Counter struct {
	limit, total int
	byUser       map[string]int
}

// New returns a counter without usage.
func New(limit int) *Counter { return &Counter{limit: limit, byUser: map[string]int{}} }

// Fits reports whether a user may hold n more. It may always keep or reduce what it holds.
func (c *Counter) Fits(user string, n int) bool {
	own := c.byUser[user]
	return n <= 0 || own+n+(c.total-own)/2 <= c.limit
}

// Add changes a user's usage by n, whether or not that fits.
func (c *Counter) Add(user string, n int) {
	c.total += n
	c.byUser[user] += n
	if c.byUser[user] == 0 {
		delete(c.byUser, user)
	}
}

// Total returns the usage of all users.
func (c *Counter) Total() int { return c.total }
