//go:build long

package store_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/uuid"

	"queenmq/store"
)

func TestFastAcksClaimsAndCommitsEqualTheGeneralOnes(t *testing.T) {
	t.Parallel()
	m := &deliveryModel{twins: newTwins(t, 4,
		`SELECT *, delivery_as_of = committed_at AS current FROM cursors ORDER BY 1, 2`,
		`SELECT * FROM leases ORDER BY id DESC LIMIT 20`, `SELECT * FROM retries ORDER BY 1, 2, 3`, canceledRows,
		`SELECT * FROM repeated_commits ORDER BY 1`)}
	m.exec(`UPDATE queues SET lease_seconds = 7200, retry_limit = 1`)
	m.exec(`INSERT INTO subscriptions SELECT id, g, '-infinity' FROM queues, unnest('{g,h}'::text[]) g`)
	m.exec(`UPDATE group_slots SET epoch = 2`)
	m.until(60, []string{"ack", "ack skipped", "claim", "claim of several segments", "claim skipped", "commit", "commit skipped"}, m.step)
	m.until(20, []string{"commit of unchanged offsets"}, m.repeatCommits)
	m.until(15, []string{"rated"}, m.step)
	m.until(2, []string{"cancel waiting", "cancel running"}, m.step)
	m.exec(`UPDATE queues SET delay_seconds = 0, max_deliveries = 0`)
	m.exec(`UPDATE cursors SET not_before = NULL`)
	m.exec(`UPDATE subscriptions SET created_at = '-infinity'`)
	m.delayCommits("cursors")
	clear(m.counts)
	m.until(servedInRaces, []string{"ack", "claim"}, m.raceDeliveries)
	m.until(servedInRaces, []string{"commit"}, m.raceCommits)
	m.exec(`UPDATE queues SET deleted_at = now(), delay_seconds = 0, max_deliveries = 0`)
	for range 10 {
		m.deliver()
		m.commit()
	}
	m.compareTables()
}

func TestClaimOfManyPartitionsEqualsTheGeneralOne(t *testing.T) {
	t.Parallel()
	m := &deliveryModel{twins: newTwins(t, 5,
		`SELECT *, delivery_as_of = committed_at AS current FROM cursors ORDER BY 1, 2`, `SELECT * FROM leases ORDER BY id DESC LIMIT 20`)}
	m.exec(`UPDATE queues SET lease_seconds = 7200, retry_limit = 1`)
	m.exec(`INSERT INTO subscriptions SELECT id, g, '-infinity' FROM queues, unnest('{g,h}'::text[]) g`)
	m.exec(`UPDATE group_slots SET epoch = 2`)
	m.until(15, []string{"set-based", "one by one", "many acks", "held", "rated"}, func() {
		m.step()
		m.fill(pick(m.twins, m.partitions...))
		if m.oneIn(10) {
			m.whileHeld(m.claimMany)
			return
		}
		if m.oneIn(4) {
			m.whileLimited(m.claimMany)
			return
		}
		m.claimMany()
	})

	// Brokers that race for the same partitions lease each once.
	m.delayCommits("cursors")
	fresh := partitions(t, m.fast.db, "other", 20)
	m.fast.exec(`INSERT INTO subscriptions SELECT id, 'g', '-infinity' FROM queues WHERE name = 'other'`)
	for round := range 2 { // with new cursors, and with existing ones
		for _, p := range fresh {
			fill(t, m.fast.pool, p, stored{records: 1, size: 10, epoch: 1})
		}
		leased := slices.Concat(race(m.twins, make([]int, callers), func(int) ([]store.Claim, error) {
			given, _, err := m.fast.db.Claim(t.Context(), store.ClaimRequest{Group: "g", Partitions: fresh, Most: 20, Batch: 20, MaxBytes: 1000, Lease: uuid.Must(uuid.NewV7())})
			return given, err
		})...)
		m.same(fmt.Sprint("leases in round ", round), len(leased), len(fresh))
		m.fast.exec(`UPDATE cursors SET next_offset = lease_end + 1, lease_id = NULL, lease_end = NULL, lease_until = NULL WHERE partition_id = ANY ($1)`, fresh)
	}
}
