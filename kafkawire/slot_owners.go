package kafkawire

import (
	"slices"
	"sync"
	"time"

	"queenmq/queen/queentype"
)

// A client gets the brokers from one of them, sends ListGroups or ListTransactions to each, and joins the responses.
// Each broker lists the entries of its own slots. That fails if the owners change between any two of those requests:
// the client does not know the new owner, or has asked it too early. So a broker that has recently seen other owners
// lists the entries of all. The source of the client's Metadata is always asked, and so is the former owner of a slot
// unless that source has dropped it. An entry may then appear twice, but it is never left out.
//
// All transactional ids belong to one slot, so only the changes of that slot's owner count for them.

const (
	// groupSlots is store.GroupSlots.
	groupSlots = 64
	// ownersSettleAfter is how long a change of owners counts as recent. It covers a heartbeat's lifetime, for which
	// another broker may keep the earlier view, and the time between a client's Metadata and its list request.
	ownersSettleAfter = 10 * time.Second
)

// slotOwner is a broker that owns slots.
type slotOwner struct {
	id    int32
	slots int
	down  bool
}

// ownerView is what a broker knows about the owners of the slots.
type ownerView struct {
	owners    []slotOwner
	changedAt time.Time // zero if this broker has seen no other owners
	changes   int

	txnOwner     slotOwner // of the slot of txnCoordinatorKey, without its count of slots
	txnChangedAt time.Time // zero if this broker has seen no other txnOwner
}

// txnOwnerSettled reports whether clients can be relied on to ask the transaction coordinator.
func (v ownerView) txnOwnerSettled() bool { return time.Since(v.txnChangedAt) >= ownersSettleAfter }

// settled reports whether clients can be relied on to ask each owner.
func (v ownerView) settled() bool {
	return time.Since(v.changedAt) >= ownersSettleAfter && !v.anyDown()
}

func (v ownerView) anyDown() bool {
	return slices.ContainsFunc(v.owners, func(o slotOwner) bool { return o.down })
}

// allOwned reports whether each slot belongs to a live broker.
func (v ownerView) allOwned() bool {
	owned := 0
	for _, o := range v.owners {
		owned += o.slots
	}
	return owned == groupSlots
}

// ownerHistory notices when the owners change. It is safe for concurrent use.
type ownerHistory struct {
	mu   sync.Mutex
	last *ownerView
}

// observe records a view of the cluster, in which the brokers with the ids in down have died.
func (h *ownerHistory) observe(brokers []queentype.Broker, down []int32, txnOwnerID int32) ownerView {
	var owners []slotOwner
	for _, b := range brokers {
		if b.Slots > 0 {
			owners = append(owners, slotOwner{b.ID, b.Slots, slices.Contains(down, b.ID)})
		}
	}
	txnOwner := slotOwner{id: txnOwnerID, down: slices.Contains(down, txnOwnerID)}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.last == nil {
		h.last = &ownerView{owners: owners, txnOwner: txnOwner}
	}
	if !slices.Equal(h.last.owners, owners) {
		h.last.owners, h.last.changedAt = owners, time.Now()
		h.last.changes++
	}
	if h.last.txnOwner != txnOwner {
		h.last.txnOwner, h.last.txnChangedAt = txnOwner, time.Now()
	}
	return *h.last
}

// observeCluster returns the live brokers, the ids of those whose process has ended, and the owners of the slots.
// Every view that a client gets must come from here.
func (s *Server) observeCluster() (cl queentype.Cluster, down []int32, owners ownerView) {
	cl = s.engine.Cluster()
	for _, b := range cl.Brokers {
		if s.peers.Down(b) {
			down = append(down, b.ID)
		}
	}
	return cl, down, s.owners.observe(cl.Brokers, down, s.engine.Coordinator(txnCoordinatorKey).Broker.ID)
}

func (s *Server) slotOwners() ownerView {
	_, _, owners := s.observeCluster()
	return owners
}
