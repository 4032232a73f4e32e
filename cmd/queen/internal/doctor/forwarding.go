package doctor

import (
	"context"
	"fmt"
	"slices"

	"queenmq/store"
)

// checkForwarding shows what the brokers have registered, because this command may run on another network.
func checkForwarding(_ context.Context, f *facts, r *report) {
	brokers := slices.DeleteFunc(slices.Clone(f.db.Brokers), func(b store.BrokerRow) bool { return !b.HasAddress() })
	if len(brokers) < 2 {
		r.skip("needs several running brokers")
		return
	}
	for _, b := range brokers {
		if b.Endpoints == nil || b.Endpoints.Forwarding == "" || b.Endpoints.Forwarding == "health-only" && len(b.Endpoints.Unreachable) == 0 {
			r.add(statusOK, fmt.Sprintf("broker %d serves its HTTP requests itself: it has --no-http-forwarding", b.ID), "")
			continue
		}
		reachesAll := true
		for _, other := range brokers {
			if slices.Contains(b.Endpoints.Unreachable, other.ID) {
				reachesAll = false
				r.warn(fmt.Sprintf("broker %d cannot reach broker %d at %q, so HTTP queues are slower, and it cannot compare their health", b.ID, other.ID, other.PeerAddr),
					fmt.Sprintf("give broker %d a --peer-addr that the other brokers can reach, and check the firewall", other.ID))
			}
		}
		if reachesAll {
			r.add(statusOK, fmt.Sprintf("broker %d reports no unreachable broker", b.ID), "")
		}
	}
}
