package main

func init() {
	sql := func(function, from, to string) change {
		return change{function + ".sql", from, to}
	}
	add := func(name, pkg, test string, c change) {
		register(mutant{name: "share state: " + name, pkg: pkg, test: test, changes: []change{c}})
	}
	model := func(name string, c change) { add(name, "./store", "TestShareStateMatchesAPerOffsetModel", c) }
	model("no owner check", sql("share_ack", " AND v_rest.member = p_member", ""))
	model("no deadline check", sql("share_ack", " AND v_rest.due_at > v_now", ""))
	model("no reset check", sql("share_apply", "p_reset = s.reset_id", "true"))
	model("a partial grant skips the rest of its span", sql("share_grant", "next_offset := v_to + 1", "next_offset := p_lasts[i] + 1"))
	model("a repeated call counts twice", sql("share_apply", "PERFORM call_end(p_call, v_result);", ""))
	model("closing a session releases the member",
		sql("share_unlock", "r.session = p_session", "r.member IN (SELECT x.member FROM share_ranges x WHERE x.session = p_session)"))

	const engine = "./queen/internal/blackbox/consume"
	add("an aborted record is delivered", engine, "TestShareGroup$/read_committed",
		change{"queen/internal/reader/segments.go", "s.result.Aborted", "nil"})
	add("an aborted record becomes a dead letter", engine, "TestShareGroup$/uncommitted_rejects", sql("share_letters", "r.aborted OR ", ""))
}
