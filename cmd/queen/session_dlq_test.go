//go:build long

package main

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// reject dead-letters the messages of a pop.
func (s cliSession) reject(pop string) {
	s.Helper()
	_, popped, _ := runQueenWithStdin("", s.args("pop "+pop+" --batch 10000")...)
	s.expect("ack --status dlq", popped, 0, "deadLettered")
}

func (s cliSession) replayAll() {
	s.ok("queue create letters --preset jobs", "letters")
	s.ok("push letters --file "+writeTemp(s.T, strings.Repeat("1\n", 1150)), "")
	s.reject("letters -g g")
	s.ok("dlq replay letters --to-group -o table", `100 replayed, 1050 remaining.*add --all`)
	s.expect("dlq replay letters --all -n 5", "", 2, "--all")
	s.ok("dlq replay letters --to-group --all", `^{"success":true,"replayed":1050,"results":\[\],"remaining":0}\nqueen: 1000 of 1050 replayed\n$`)

	s.ok("push stuck 1", "queued")
	s.ok("push stuck 2", "queued")
	s.reject("stuck -g ordered")
	s.ok("group delete ordered --yes", "")
	s.expect("dlq replay stuck --all -o table", "", 1, `was deleted.*0 replayed, 2 remaining.*2 of 2 dead letters were not replayed`)
	s.ok("pop stuck -g ordered --batch 2 --auto-ack", "")
	_, listed, _ := runQueenWithStdin("", s.args("dlq list stuck -o table")...)
	rows := strings.Split(listed, "\n")
	ids := strings.Fields(rows[1])[0] + " " + strings.Fields(rows[2])[0]
	s.expect("dlq replay stuck -n 1 "+ids, "", 1, `"remaining":1.*stopped at its limit`)
	s.expect("dlq replay stuck "+ids, "", 1, `"replayed":1.*1 of the 2 IDs match no dead letter`)
}

func (s cliSession) replayThenPurge() {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka))
	if err != nil {
		s.Fatal(err)
	}
	defer client.Close()
	s.ok("topic create undone", "undone")
	s.ok("queue set undone --preset jobs", "undone")
	s.ok("push undone 1", "queued")
	s.ok("push undone 2", "queued")
	s.reject("undone -g g")
	s.ok("dlq replay undone --to-group", `"replayed":2`)

	deleted, err := kadm.NewClient(client).DeleteRecords(s.Context(), kadm.OffsetsList{{Topic: "undone", At: 1}}.Offsets())
	if err != nil || deleted.Error() != nil {
		s.Fatal(err, deleted.Error())
	}
	s.ok("dlq list undone", `"total":1}`)
	s.ok("topic purge undone --yes", "purged")
	s.ok("dlq list undone", `"total":2}`)
	s.expect("pop undone -g g", "", 3, "")

	s.ok("dlq replay undone --to-group", `"replayed":2`)
	s.ok("topic purge undone --before=-1d --yes", "purged") // the log is empty, but the messages are newer
	s.ok("dlq list undone", `"total":0}`)
}
