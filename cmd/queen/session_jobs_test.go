//go:build long

package main

import (
	"slices"
	"strings"
)

func (s cliSession) jobs() {
	s.ok("queue create chores --preset jobs", "chores")
	s.ok("queue set chores retryDelay=1h retryDelayMax=1h maxLeased=5", `"maxLeased":5`)
	s.ok("push chores 1 --id first", "queued")
	_, popped, _ := runQueenWithStdin("", s.args("pop chores")...)
	s.ok("job list chores -o table", `no job is retrying; .* --state waiting`)
	s.ok("job list chores --state running -o table", `first +Default +0 +1 +- +20`)
	s.expect("ack --status failed --reason \x1b[31mred", popped, 0, "true")
	s.ok("job get chores first -o table", `State +retrying.*Attempts +1.*Next run +20.*Last error +\\x1b\[31mred`)
	s.ok("group pause __QUEUE_MODE__ chores -o table", `paused +chores`)
	s.eventually("status -o table", `Paused groups +1`) // a broker shows its previous counts while counting is slow
	for _, command := range []string{"group list", "group get __QUEUE_MODE__", "group describe __QUEUE_MODE__", "job list chores"} {
		s.ok(command+" -o table", `paused: group "__QUEUE_MODE__" in queue "chores"\n$`)
	}
	s.expect("job retry chores first", "", 0, `"changed":true.*queen group resume __QUEUE_MODE__ chores`)
	s.expect("pop chores", "", 3, "the group is paused; resume it with queen group resume")
	s.ok("group resume __QUEUE_MODE__ chores -o table", `resumed +chores`)

	s.reject("chores")
	s.expect("job cancel chores first", "", 1, `nothing changed: the job is a dead letter.*queen dlq purge chores --letter \d+ --yes`)
	s.expect("job get chores first --wait 1m", "", 1, `"state":"dead".*was not completed`)
	s.ok("job retry chores --all --dry-run -o table", `1 dead; this was a dry run`)
	s.ok("job retry chores first -o table", `State +retrying \(was dead\)`)
	s.ok("job cancel chores first -o table", `State +finished \(was retrying\)`)
	s.expect("job retry chores first", "", 1, "nothing changed: the job has finished")
	s.expect("job get chores first --wait 1m", "", 1, "outcome is canceled")
	s.expect("job get chores second", "", 3, `has no job "second"`)
	s.expect("job get chores first -g typo", "", 3, `"typo" does not read queue "chores"`)
	s.expect("job get chores first --offset 0", "", 2, "requires --partition")

	s.ok("queue set chores maxLeased=1", `"maxLeased":1`)
	s.ok("push chores 1 2", "queued")
	s.ok("pop chores", `"messages"`)
	s.expect("pop chores", "", 3, `the group has reached the queue's maxLeased of 1`)
	s.ok("job cancel chores --all --dry-run", `"matched":2,"states":{"waiting":1,"running":1}`)
	s.ok("job cancel chores --all --yes", `^{"changed":2}`)

	// An ordered group gets its dead letter back under a new id.
	s.ok("push errands 1 --id first", "queued")
	s.reject("errands -g g")
	s.expect("job retry errands first -g g", "", 0, `"transactionId":"first".*"state":"retrying"`)
}

func (s cliSession) jobResults() {
	work := func(flags, program string) {
		args := slices.Concat(s.args("work answers --store-result --idle-timeout 1s "+flags), []string{"--"}, strings.Fields(program))
		if code, out, log := runQueenWithStdin("", args...); code != 0 || out != "" {
			s.Errorf("queen %s: code %d, stdout %q, stderr %q", args, code, out, log)
		}
	}
	s.ok("queue create answers --preset jobs", "answers")
	s.ok("queue set answers retryLimit=0", `"retryLimit":0`)
	for _, c := range []struct{ id, program, want string }{
		{"json", `printf {"a":1e400}\n`, `"outcome":"completed".*"result":{"a":1e400}}`},
		{"text", `printf a\033[31m<b>\n`, `"result":"a\\u001b\[31m<b>"}`},
		{"empty", "true", `"outcome":"completed".*"leaseExpiresAt":null}`},
		{"binary", `printf \377`, `"outcome":"completed".*"resultError":".*is not UTF-8`},
		{"large", "seq 20000", `"outcome":"completed".*"resultError":".*may have at most 65536`},
		{"last", "printenv QUEEN_JOB_LAST_ATTEMPT", `"result":true}`},
	} {
		s.ok("push answers 1 --id "+c.id, "queued")
		work("", c.program)
		s.ok("job get answers --wait 1m "+c.id, c.want)
	}
	s.ok("job get answers json -o table", `Result +{"a":1e400}`)
	s.ok("push answers 1 --id both", "queued")
	s.expect("job get answers both --wait 10ms", "", 1, `"state":"waiting".*still waiting after 10ms`)
	work("--result-queue answered", "echo 5")
	s.ok("job get answers both", `"result":5}`)
	s.ok("pop answered", `"data":5`)
	s.expect("work answers --store-result --require-complete -- true", "", 2, "pass the result to the SQL function complete")
	s.expect("ack 1 a --lease l --result text", "", 2, "not one JSON value")
}

func (s cliSession) pushWithoutOrder() {
	s.ok("queue create shipments --preset jobs", "shipments")
	s.ok("push shipments 1 2 -p order-17", `"partition":"order-17","status":"queued","offset":1}]\n$`)
	s.expect("push shipments -f - --partition-field order", `{"order":"order-18"}`, 0, `"stored":1[^\n]*\n$`)
	s.ok("push shipments 3", `"offset":0}]\n$`)
}
