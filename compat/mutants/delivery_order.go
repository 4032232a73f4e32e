package main

// Each of these bugs lost or repeated messages without any fault. The model test must find them.
func init() {
	const delivery = "queen/internal/delivery/"
	add := func(name string, changes ...change) {
		register(mutant{name: "order of operations: " + name, pkg: "./queen/internal/deliverymodel", test: "TestBrokersFollowTheModel", changes: changes})
	}
	add("an ack leaves its lease",
		change{delivery + "ack_repeated.go", "len(removed) == 0 {", "removed = append(removed, 0); false {"},
		change{delivery + "ack_repeated.go", "offsets[n]); !found {", "offsets[n]); !found && false {"},
		change{"ack_apply.sql", "p_ack.consumer AND c.lease_end < ANY (p_ack.offsets)", "false"})
	add("an ack needs no lease", change{delivery + "ack_resolve.go", "case a.LeaseID == uuid.Nil:", "case false:"})
	add("a batch has an id twice", change{"queen/internal/record/message.go", "return key != 0 && key == earlier", "return earlier == key"})
	add("a broker remembers a deleted group", change{delivery + "subscription.go", `slices.Contains(c.Kinds, "")`, `s.subscriptions.checked.at.IsZero() && slices.Contains(c.Kinds, "")`})
	add("a seek creates no group", change{"group_seek.sql", "AND removed = 0", "AND p_partition <> '{}'"})
	add("retention does not check again", change{
		"queen/internal/maintenance/expire.go",
		"start, postponed, err := svc.db.ApplyRetention(ctx, d.Partition, retentionRowsMax)",
		"starts, err := svc.db.PurgeLogs(ctx, []int64{d.Partition}, []int64{d.LogStart}); start, postponed := append(starts, -1)[0], false",
	})
	add("a later queue skips its first messages", change{"subscriptions_add.sql", "IF p_selection IS NOT NULL THEN", "IF false THEN"})
	add("a postponed delivery counts", change{"share_ack.sql", "GREATEST(v_part.deliveries - 1, 0)", "v_part.deliveries"})
}
