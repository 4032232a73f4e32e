// This file exposes internals to the tests that need package store. Only tests may use it.

package connpool

import "time"

// ExpireIdle runs the periodic cleanup as if the idle timeout had passed.
func (p *Pool) ExpireIdle() { p.expire(time.Now().Add(idleTimeout)) }
