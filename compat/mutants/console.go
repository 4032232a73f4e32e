package main

func init() {
	const pkg, dir = "./queen/internal/console", "queen/internal/console/"
	register([]mutant{
		{name: "console: any CSRF token is accepted", pkg: pkg, test: "TestEveryRouteChecksLoginCSRFAndACLs", changes: []change{
			{dir + "serve.go", "[]byte(want)) != 1", "[]byte(want)) > 1"},
		}},
		{name: "console: hidden topics are listed", pkg: pkg, test: "TestPagesHideAndEscape", changes: []change{
			{"queen/admin/lag.go", `return c.Can(DescribeQueue, queue, "")`, "return true"},
		}},
		{name: "console: a session outlives its password", pkg: pkg, test: "TestLoginUsersAndACLs", changes: []change{
			{dir + "login.go", "c.cfg.Access.Checker(r.ctx, &user).Valid() {", "true {"},
		}},
		{name: "console: an empty selection purges everything", pkg: pkg, test: "TestDeadLettersAndOffsets", changes: []change{
			{dir + "dead_letters.go", "if len(q.IDs) == 0 {", "if false {"},
		}},
		{name: "console: paging back skips a message", pkg: pkg, test: "TestBrowsingShowsEachMessageOnce", changes: []change{
			{"queen/admin/scan.go", "p.ready[0].Offset + 1", "p.ready[0].Offset"},
		}},
		{name: "finding an id overstates dedupMaxIds", pkg: "./queen/internal/blackbox/storage", test: "TestFindIDAgreesWithTheNextPush", changes: []change{
			{"store/query/dedup.sql", "< q.dedup_max_ids", "<= q.dedup_max_ids"},
		}},
	}...)
}
