//go:build long

package deliverymodel_test

import (
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

// applicationTransaction stays open over many steps. It has a transaction id, so every position in
// the feed that is taken meanwhile lists it as running.
type applicationTransaction struct {
	tx     pgx.Tx
	pushed *queentype.Message // nil if it has pushed nothing
}

// stepApplication begins a transaction of the application, or ends the open one.
func (s *sequence) stepApplication() {
	if s.application == nil {
		s.beginApplication()
		return
	}
	a := s.application
	s.application = nil
	if s.chance(15) {
		s.logf("the application rolls back")
		s.must(a.tx.Rollback(s.ctx))
		return
	}
	s.logf("the application commits")
	s.must(a.tx.Commit(s.ctx))
	if a.pushed == nil {
		return
	}
	s.must(poll.Within(2*time.Minute).Retry(s.ctx, s.publish))
	s.stored(a.pushed, queentype.Pushed{Status: queentype.Queued})
}

// beginApplication mostly pushes to a new partition, which must not exist before the commit.
func (s *sequence) beginApplication() {
	tx, err := s.pool.Begin(s.ctx)
	s.must(err)
	s.application = &applicationTransaction{tx: tx}
	if s.chance(35) {
		s.logf("the application takes a transaction id")
		_, err = tx.Exec(s.ctx, `SELECT pg_current_xact_id()`)
		s.must(err)
		return
	}
	name := fmt.Sprint("order-", s.now)
	m := enginetest.Msg(s.queueName, name, name, fmt.Sprint(s.now*10))
	s.application.pushed = &m
	s.logf("the application pushes to %s/%s", m.Queue, name)
	_, err = tx.Exec(s.ctx, `SELECT push($1, $2::text, transaction_id => $3::text, partition_name => $3)`, m.Queue, string(m.Value), name)
	s.must(err)
}
