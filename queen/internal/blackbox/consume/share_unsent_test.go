//go:build long

package consume_test

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

var groupKinds = []store.GroupKind{store.GroupOrdered, store.GroupUnordered, store.GroupShare}

// limited gives the topic one message and a limit of two deliveries.
func (q topic) limited() topic {
	q.set("share.delivery.count.limit", "2")
	q.configure("max_deliveries = 2")
	q.push("0", "a")
	return q
}

// receive returns the delivery count of the next message, or 0, and a function that reports it unsent.
func (q topic) receive(ctx context.Context, kind store.GroupKind) (count int, unsent func()) {
	if kind == store.GroupShare {
		got, err := q.ShareFetch(ctx, q.request("m", 1))
		if err != nil || len(got.Partitions[0].Acquired) == 0 {
			return 0, nil
		}
		return got.Partitions[0].Acquired[0].DeliveryCount, got.Unsent
	}
	r := q.popRequest(1)
	*r.Ordered = kind == store.GroupOrdered
	got, _ := q.Pop(ctx, r)
	if len(got) == 0 {
		return 0, nil
	}
	return got[0].Messages[0].DeliveryCount, func() { q.Release(ctx, got[0].LeaseID) }
}

func (q topic) wantDelivery(kind store.GroupKind, want int) (unsent func()) {
	q.T.Helper()
	var count int
	q.await("a delivery", func() bool {
		count, unsent = q.receive(q.T.Context(), kind)
		return count > 0 || len(q.letters()) > 0
	})
	q.Want(count, want)
	return unsent
}

// expireAll is expire for every kind of group.
func (q topic) expireAll() {
	q.Exec(`UPDATE cursors SET lease_until = 'epoch' WHERE group_name = $1 AND lease_id IS NOT NULL`, q.name)
	q.expire()
	p, err := q.Catalog.Partition(q.T.Context(), q.at(0))
	q.Must(err)
	q.ReadySet.OnOffsetMoved(q.name, p)
}

// wantLastDelivery checks that the message is sent a second time and then dead-lettered.
func (q topic) wantLastDelivery(kind store.GroupKind) {
	q.T.Helper()
	q.expireAll()
	q.wantDelivery(kind, 2)
	q.expireAll()
	q.wantDelivery(kind, 0)
}

func TestUnsentDeliveriesDoNotCount(t *testing.T) {
	t.Parallel()
	cases := map[string]func(topic){}
	for _, kind := range groupKinds {
		cases[fmt.Sprint(kind, " undone twice after another broker delivered")] = func(q topic) {
			unsent := q.limited().wantDelivery(kind, 1)
			q.expireAll()
			q.elsewhere().wantDelivery(kind, 2)
			unsent()
			unsent()
			count, _ := q.receive(q.T.Context(), kind)
			q.Want(count, 0) // the other consumer keeps its lock
			q.wantLastDelivery(kind)
		}
		cases[fmt.Sprint(kind, " last attempt undone")] = func(q topic) {
			q.limited().wantDelivery(kind, 1)
			q.expireAll()
			q.wantDelivery(kind, 2)()
			q.wantLastDelivery(kind)
		}
		cases[fmt.Sprint(kind, " last attempt of a killed broker")] = func(q topic) {
			q.limited().wantDelivery(kind, 1)
			for range 3 {
				q.expireAll()
				q.acquireInStore(kind)
			}
			q.wantLastDelivery(kind)
		}
	}
	runCases(t, cases)
}

// acquireInStore locks the first message as a broker would, and does nothing else.
func (q topic) acquireInStore(kind store.GroupKind) {
	ctx := q.T.Context()
	p, err := q.Catalog.Partition(ctx, q.at(0))
	q.Must(err)
	if kind == store.GroupOrdered {
		claims, _, err := q.DB.Claim(ctx, store.ClaimRequest{Group: q.name, Partitions: []int64{p.ID}, Most: 1, Batch: 1, Lease: uuid.New(), Confirm: true})
		q.Must(err)
		q.Want(len(claims), 1)
		return
	}
	zero := []int64{0}
	result, err := q.DB.ApplyShare(ctx, uuid.New(), &store.ShareCall{
		ShareKey: store.ShareKey{Partition: p.ID, Group: q.name}, Kind: kind, Epoch: q.DB.Incarnation().Epoch,
		Wants:    []store.ShareWant{{Member: uuid.NewString(), Records: 1, First: true, LockMs: 60_000, DeliveriesMax: 2, Confirm: true}},
		Proposal: store.ShareProposal{Firsts: zero, Lasts: zero, Producers: []int64{store.ShareCommitted}, BatchEnds: zero, BatchTotals: zero},
	})
	q.Must(err)
	q.Want(len(result.Grants[0]), 1)
}

// interceptedTopic returns a topic whose broker calls hook before each response to a request that
// contains text. The response is lost if hook returns false.
func interceptedTopic(t *testing.T) (q topic, intercept func(text string, hook func() bool)) {
	t.Helper()
	var current atomic.Pointer[func([]byte) bool]
	db := storetest.Isolated(t)
	lossy := storetest.Intercept(t, db, func(request []byte) bool {
		hook := current.Load()
		return hook == nil || (*hook)(request)
	})
	log := enginetest.OpenStoredLog(t, db)
	other := enginetest.Open(t, lossy, func(c *queen.Config) { c.WriteTimeout = time.Second })
	return newTopic(log, other, "intercepted").limited().elsewhere(), func(text string, hook func() bool) {
		current.Store(new(func(request []byte) bool { return !bytes.Contains(request, []byte(text)) || hook() }))
	}
}

func (q topic) locked() bool {
	return q.Count("cursors WHERE lease_until > now()")+q.Count("share_ranges WHERE state = 'acquired' AND due_at > now()") > 0
}

func TestAcquisitionsWithoutAResponseDoNotCount(t *testing.T) {
	t.Parallel()
	for _, kind := range groupKinds {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			q, intercept := interceptedTopic(t)
			attempt := func(fault func(leave func()) bool) {
				ctx, leave := context.WithCancel(t.Context())
				defer leave()
				var hit atomic.Bool
				intercept(q.name, func() bool {
					if !q.locked() {
						return true
					}
					hit.Store(true)
					return fault(leave)
				})
				q.await("the fault", func() bool {
					count, _ := q.receive(ctx, kind)
					q.Want(count, 0)
					return hit.Load()
				})
				intercept(q.name, func() bool { return true })
				q.await("the undo", func() bool {
					return q.Count("cursors WHERE 0 < ANY (delivered_times)")+q.Count("share_ranges WHERE deliveries > 0") == 0
				})
			}
			attempt(func(func()) bool { return false })                               // the outcome stays unknown
			attempt(func(leave func()) bool { leave(); return true })                 // the client leaves
			attempt(func(leave func()) bool { leave(); q.expireAll(); return false }) // the retry comes too late
			q.wantDelivery(kind, 1)

			// A broker that is killed after locking the last attempt has not counted it yet.
			q.expireAll()
			var uncounted atomic.Bool
			intercept(q.name, func() bool {
				if q.locked() && q.Count("cursors WHERE 2 = ANY (delivered_times)")+q.Count("share_ranges WHERE deliveries = 2") == 0 {
					uncounted.Store(true)
				}
				return true
			})
			q.wantLastDelivery(kind)
			intercept(q.name, func() bool { return true })
			q.Want(uncounted.Load(), true)
		})
	}
}

// When an outage ends, a waiting request gets its lock before the broker has taken back the earlier
// attempts. If they still counted, its first failure would dead-letter the message.
func TestQueuedUndosPrecedeALastAttempt(t *testing.T) {
	t.Parallel()
	for _, kind := range groupKinds {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			q, intercept := interceptedTopic(t)
			q.Exec(`CREATE TABLE outage AS SELECT;
				CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN ASSERT NOT EXISTS (SELECT FROM outage); RETURN NEW; END';
				CREATE TRIGGER undo BEFORE UPDATE ON cursors FOR EACH ROW WHEN (NEW.delivered_times < OLD.delivered_times) EXECUTE FUNCTION refuse();
				CREATE TRIGGER undo BEFORE UPDATE ON share_ranges FOR EACH ROW WHEN (NEW.deliveries < OLD.deliveries) EXECUTE FUNCTION refuse()`)
			onLock := func(do func()) {
				intercept(q.name, func() bool {
					if q.locked() {
						do()
					}
					return true
				})
			}
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			onLock(leave)
			q.await("the unsent attempt", func() bool {
				q.receive(ctx, kind)
				return ctx.Err() != nil
			})
			q.expireAll()

			var ended atomic.Bool
			onLock(func() {
				if ended.CompareAndSwap(false, true) {
					intercept(q.name, func() bool { return true })
					q.Delivery.ExtendUndoWait(time.Minute) // for a slow machine
					q.Exec(`DELETE FROM outage`)
				}
			})
			var count int
			q.await("a delivery", func() bool {
				count, _ = q.receive(t.Context(), kind)
				return count > 0
			})
			q.Want(count, 1)
		})
	}
}

// lastAttemptID returns the id by which the newest attempt is confirmed.
func (q topic) lastAttemptID(kind store.GroupKind) []byte {
	sql := `SELECT uuid_send(id) FROM calls WHERE answer #> '{grants,0,0,3}' = '1'`
	if kind == store.GroupOrdered {
		sql = `SELECT uuid_send(lease_id) FROM cursors`
	}
	return enginetest.Query[[]byte](q.T, q.DB, sql)
}

func TestAutoAckSendsMessagesThatMayBeCompleted(t *testing.T) {
	t.Parallel()
	q, intercept := interceptedTopic(t)
	intercept(`"outcomes"`, func() bool { return false })
	var got []queentype.Popped
	q.await("the ack", func() bool {
		got, _ = q.Pop(t.Context(), queentype.PopRequest{Queue: q.name, AutoAck: true})
		return got != nil || q.Count("cursors WHERE next_offset = 1") == 1
	})
	q.Want(describe(got...), "a1")
}

func TestLeaseThatExpiredDuringItsCommitStartsAgain(t *testing.T) {
	t.Parallel()
	q, intercept := interceptedTopic(t)
	var expiredAt atomic.Pointer[time.Time]
	intercept(q.name, func() bool {
		if expiredAt.Load() == nil && q.Count("leases") > 0 {
			q.await("the expiry", func() bool { return !q.locked() })
			expiredAt.Store(new(time.Now()))
		}
		return true
	})
	q.await("a delivery", func() bool {
		got, _ := q.Pop(t.Context(), queentype.PopRequest{Queue: q.name, Group: q.name, Lease: 50 * time.Millisecond})
		return got != nil
	})
	q.Want(q.Count("cursors WHERE lease_until > '"+expiredAt.Load().Format(time.RFC3339Nano)+"'"), 1)
}
