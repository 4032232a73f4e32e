package main

func init() {
	add := func(name, pkg, test, file, from, to string) {
		register(mutant{name: "pool: " + name, pkg: pkg, test: test, changes: []change{{file, from, to}}})
	}
	const pool = "store/internal/connpool"
	add("no connection is kept for heartbeats", "./"+pool, "TestNoLaneTakesEverything", pool+"/pool.go", "if p.urgent == nil ||", "if true ||")
	add("the first lane always wins", "./"+pool, "TestLanesTakeTurns", pool+"/pool.go", " || l.lastTurn < next.lastTurn", "")
	add("a refusal fails the caller", "./"+pool, "TestRefusalMakesWayForOtherClients", pool+"/size.go", "refused := err != nil &&", "refused := false &&")
	add("transaction pooling is accepted", "./store", "TestPgBouncerInOtherModesIsRefused", "store/pooler.go", "if probe {", "if false {")
}
