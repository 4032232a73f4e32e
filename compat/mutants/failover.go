package main

func init() {
	add := func(name, pkg, test, file, from, to string) {
		register(mutant{name: "failover: " + name, pkg: pkg, test: test, changes: []change{{file, from, to}}})
	}
	add("calls keep waiting for a frozen primary", "./store", "TestAPromotionEndsTheWaitForAFrozenPrimary", "store/promotion.go", "hosts.moveTo(", "hosts.startAt(")
	add("only silence starts a search", "./store", "TestAFormerPrimaryThatStillServesReadsIsLeft", "store/promotion.go", "return since != nil &&", "return false &&")
	add("any writable host counts as promoted", "./store", "TestASlowPrimaryIsNotLeftForAnotherWritableHost", "store/promotion.go", `{"timeline", known.Timeline}`, `{"timeline", 0}`)
	add("a former primary resets consumers", "./queen", "TestAFormerPrimaryCallsNoOffsetOutOfRange", "queen/internal/reader/log_end.go", "if first < 0 {", "if true {")
	add("a former primary denies a later epoch", "./queen", "TestAFormerPrimaryCallsNoOffsetOutOfRange", "queen/internal/reader/offset_lookup.go", "out[i].Err = confirm()", "_ = confirm")
	add("a load balancer gets no drain", "./queen/broker", "TestAStoppingBrokerServesUntilItsLoadBalancerHasNoticed", "queen/broker/engine.go", "probed := api.Drain()", "probed := api.Drain() && false")
	add("a draining broker is not trusted", "./queen/broker", "TestAStoppingBrokerStillForwardsGroupRequests", "kafkawire/peer.go", "if c.srv.engine.Trusts", "if false && c.srv.engine.Trusts")
}
