package main

func init() {
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "forwarding: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	const consume, link = "./queen/internal/blackbox/consume", "./queen/internal/peerlink"
	add("a lost call is repeated", consume, "TestALostPushIsNotRepeated", "queen/internal/forward/calls.go", "errors.Is(err, peerlink.ErrDeclined)", "!errors.Is(err, nil)")
	add("old options are used", consume, "TestAForwardedPushGetsTheOptions", "queen/internal/forward/serve.go", "changes <= s.catalogChanges.Load()", "true")
	const storage = "./queen/internal/blackbox/storage"
	add("old options are shown", storage, "TestQueuesHasTheOptions", "queen/internal/catalog/refresh.go", " || row.Version > q.version.Load()", "")
	add("old options are changed", storage, "TestQueuesHasTheOptions", "queen/internal/catalog/admin.go", "err := adm.catalog.ReloadNamed(ctx, name)", "err := error(nil)")
	add("a lost lease stays", consume, "TestALostReplyCostsNoDelivery", "queen/internal/forward/pop.go", "r.cfg.Delivery.Abandon(ctx, ids)", "")
	add("a last attempt is counted early", consume, "TestAPopOfAFrozenBroker", "queen/internal/delivery/leases.go", "last && p.handover != nil", "false")
	add("a stale call runs", link, "TestAFrozenServer", "queen/internal/peerlink/server.go", "now.Before(s.staleUntil) || ", "")
	add("a drain cuts calls", link, "TestADrainingServer", "queen/internal/peerlink/client.go", " && len(c.calls) == 0", "")
	const introduction, refused = "queen/internal/forward/introduction.go", "TestAServingBrokerAcceptsNoIntroduction"
	add("anyone can introduce itself", "./queen/broker", refused, introduction, "instance[:]) != 1", "instance[:]) > 1")
	add("a copy's broker can introduce itself", "./queen/broker", refused, introduction, "Sub(heartbeatAt) > store.BrokerDeadAfter", "Sub(heartbeatAt) > time.Hour")
	add("any key is trusted", "./queen/broker", "TestABrokerThatExpectsAnotherKey", "queen/broker/forwarding.go", "fingerprint == to.Endpoints.PeerKey", "true")
}
