//go:build release

package queen_test

import (
	"fmt"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestCompleteThroughAPoolerAndInAPreparedTransaction(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t, "max_prepared_transactions=2")
	c := newCounter(t, s, s.Config(t, nil))
	pooled := storetest.NewPgBouncer(t, "app = "+s.URL+" pool_mode=transaction pool_size=1").URL("app")
	enginetest.PushOne(t, c.Broker, "q", "a")
	enginetest.PushOne(t, c.Broker, "q", "b")
	first := c.pop("a")
	c.attempt(pooled, first, "PREPARE TRANSACTION 'a'", "")
	c.attempt(pooled, c.pop("b"), "COMMIT", "")
	enginetest.ExpireLease(t, c.Broker, first)
	s.Restart(t, "immediate")
	second := c.pop("a")
	c.attempt(s.URL, second, "COMMIT", "QJ003")
	enginetest.Psql(t, s, "SET lock_timeout = '1min'; BEGIN; SET LOCAL search_path = "+c.schema+"; LOCK cursors, share_ranges, leases, log_partitions, queues; COMMIT") // as a migration does
	poll.Until(t, "the other job is finished", func() bool { return enginetest.Psql(t, s, "SELECT sum(lag) FROM "+c.schema+".consumer_lag") == "1" })
	enginetest.Psql(t, s, "COMMIT PREPARED 'a'")
	c.wantFinished(s, "a b")
	c.attempt(s.URL, second, "COMMIT", "QJ002")
}

func TestCompletionIsLostOnlyTogetherWithItsEffect(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t)
	r := s.Standby(t, "standby")
	c := newCounter(t, s, s.Config(t, func(c *store.Config) { c.URL = fmt.Sprintf("host=%s,%s user=postgres dbname=postgres", s.Dir, r.Dir) }))
	for _, id := range []string{"a", "b", "c"} {
		enginetest.PushOne(t, c.Broker, "q", id)
	}
	a, b := c.pop("a"), c.pop("b")
	c.attempt(s.URL, a, "COMMIT", "")
	position := enginetest.Psql(t, s, "SELECT pg_current_wal_lsn()")
	poll.Until(t, "the standby has the first effect", func() bool { return enginetest.Psql(t, r, "SELECT pg_last_wal_replay_lsn() >= '"+position+"'") == "t" })
	r.Stop(t, "fast")
	lost := c.pop("c")
	c.attempt(s.URL, b, "COMMIT", "")
	c.attempt(s.URL, lost, "COMMIT", "")
	s.Stop(t, "immediate")
	r.Start(t)
	r.Promote(t)

	c.attempt(r.URL, a, "COMMIT", "QJ002")
	c.attempt(r.URL, b, "COMMIT", "")
	c.attempt(r.URL, lost, "COMMIT", "QJ001")
	c.attempt(r.URL, c.pop("c"), "COMMIT", "")
	c.wantFinished(r, "a b c")
}
