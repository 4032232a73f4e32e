package main

func init() {
	add := func(name, test, file, from, to string) {
		register(mutant{
			name: "group migration: " + name, pkg: "./kafkawire/internal/groupmigration", test: test, changes: []change{{"kafkawire/internal/" + file, from, to}},
		})
	}
	const model, handover = "TestNoPartitionEverHasTwoOwners", "consumergroup/handover.go"
	add("an upgrade frees assigned partitions", model, handover, "take(m, h.Assigned)", "")
	add("an upgrade frees partitions that are being revoked", model, handover, "h.Join.Owned)", "nil)")
	add("a downgrade mixes generations", model, handover, "i > 0 && m.Epoch != generation", "i < 0")
	add("a classic member gets its target at once", model, "groupmigration/requests.go", "EncodeAssignment(m.Assigned,", "EncodeAssignment(m.Target,")
	add("a sync after the downgrade is fatal", model, "classicgroup/sync.go", ` && g.protocol != ""`, "")
	add("a removed member keeps its partitions", "TestMixedGroupRefusals", "consumergroup/classic_member.go", " || len(r.Owned) > 0:", ":")
}
