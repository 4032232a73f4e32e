package main

func init() {
	const offsets, admin = "./queen/internal/blackbox/consume", "./queen/admin"
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "admin: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	rule := func(name, test, file, old, replacement string) {
		add(name, "./compat/rules", "TestEveryEntryPoint/"+test, file, old, replacement)
	}
	add("a seek keeps the slot's epoch", offsets, "TestSeekAndForcedDeletionFence", "group_fence.sql", "s.epoch + 1", "s.epoch")
	add("a seek keeps pending offsets", "./queen/internal/blackbox/write", "TestDeletionAndSeekDrop", "group_seek.sql", "= ANY (p_partition)", "< 0")
	add("a deletion ignores members", offsets, "TestDeletionIsRefused", "group_delete.sql", "v_members > 0 AND", "false AND")
	add("force keeps leases", offsets, "TestForcedDeletionEndsLeases", "group_delete.sql", "IF p_force THEN", "IF false THEN")
	add("an unordered pop takes a live name", offsets, "TestOtherKindsOfGroup", "subscriptions_add.sql", "p_id) > 0", "p_id) < 0")
	add("a share fetch takes a live name", offsets, "TestOtherKindsOfGroup", "queen/internal/share/groups.go", "members > 0", "members < 0")
	add("a removed member commits at once", "./kafkawire/internal/coordinator", "TestRemovedMember", "kafkawire/internal/coordinator/fenced.go", "return found &&", "return false && found &&")
	add("markers count as messages", admin, "TestPagesCountMessagesAndNotMarkers", "store/query/read.sql", "ELSE false END", "ELSE true END")
	add("removed records count as messages", admin, "TestPagesCountMessagesAndNotRemoved", "store/query/read.sql", "x.records = x.end", "x.records <= x.end")
	rule("a seek keeps the members", "seek_a_classic", "group_seek.sql", "p_id, true)", "p_id, false)")
	rule("the default group is deleted everywhere", "delete_the_default", "queen/admin/groups.go", `d.Queue == "" && !c.Exempt()`, "false")
	rule("share members are ignored", "delete_a_share", "queen/admin/groups.go", `!share && d.Queue == ""`, `d.Queue == ""`)
	rule("a deny on the default group is ignored", "deny_on_the_default", "queen/admin/permissions.go", "op := c.deniedOn(r, named)", "var op access.Operation")
	rule("a read-only client consumes", "read-only", "queen/admin/permissions.go", `op == 0 && queue != ""`, "false")
	rule("the default group needs no ACL", "take_the_default", "queen/admin/permissions.go", "!c.check.ReadsDefaultGroup(queue)", "false")
	rule("dead letters are not filtered", "dead_letters", "queen/admin/dead_letters.go", "q.Among = permitted", "_ = permitted")
	rule("an ACL that cannot match is stored", "users_and_ACLs", "queen/access/acl_check.go", `problem != ""`, `problem == "never"`)
}
