package main

func init() {
	const schema = "store/schema/0080_receipts.sql"
	underLoad := func(name, says, file, from, to string) {
		register(mutant{
			name: "receipts: " + name, pkg: "./compat/chaos", test: underFaults, workload: "complete",
			says: []string{says}, changes: []change{{file, from, to}},
		})
	}
	underLoad("a second attempt commits", "has counted 2 times", schema, "FROM unnest(p_receipts) r;", "FROM unnest(p_receipts) r ON CONFLICT DO NOTHING;")
	underLoad("an attempt commits beside an open one", "has counted 2 times", schema, "RETURN 'open';", "RETURN 'stored';")
	underLoad("an open attempt counts as committed", "has counted 0 times", schema, "RETURN 'open';", "RETURN 'taken';")
	underLoad("a job without an ack stays unfinished", "jobs are unfinished", "receipts_complete.sql", "IF NOT FOUND THEN", "IF true THEN")
	underLoad("the dead letter of a completed job stays", "dead letters remain", "receipts_complete.sql", "IF v_letters <> '{}' THEN", "IF false THEN")
}
