// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package dbcall

import "time"

// ExtendWait makes later calls of Await wait longer by d.
func (q *UndoQueue) ExtendWait(d time.Duration) { q.extraWait.Store(int64(d)) }
