package admin

import (
	"maps"
	"strings"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestIdleGroupsAreThoseThatHoldDeletionBack(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e, ctx := enginetest.Open(t, db), t.Context()
	pop := func(r queentype.PopRequest) queentype.Popped { return enginetest.PopBatch(t, e, r) }
	finish := func(queue, group string) {
		pop(queentype.PopRequest{Queue: queue, Group: group, Batch: 100, AutoAck: true})
	}
	commit := func(queue, group string, partition int32) {
		got, err := e.CommitOffsets(ctx, group, store.Fence{}, []queentype.Cursor{{Partition: enginetest.At(queue, partition)}})
		must(t, err)
		must(t, got[0].Err)
	}
	// Each queue has three segments in its first partition. The options come last, so that retention deletes nothing early.
	jobs := queentype.OptionsPatch{DeleteCompleted: new(true)}
	named := func(groups ...string) queentype.OptionsPatch { return queentype.OptionsPatch{RetentionGroups: &groups} }
	options := map[string]queentype.OptionsPatch{
		"jobs": jobs, "drained": jobs, "alone": jobs, "kept": {}, "typo": named("wroker"), "listed": named("worker", ""), "last": named("old"),
		"both":      {DeleteCompleted: new(true), RetentionGroups: &[]string{"old"}},
		"several":   named("old", "older", "worker"),
		"mixed":     named("old", "wroker", "worker"),
		"staffed":   {DeleteCompleted: new(true), WorkerGroups: &[]string{"wroker", "worker"}},
		"audited":   {DeleteCompleted: new(true), WorkerGroups: &[]string{"worker"}, RetentionGroups: &[]string{"old"}},
		"suspended": {DeleteCompleted: new(true), RetentionDisabled: new(true)},
		"delayed":   {DeleteCompleted: new(true), DelaySeconds: new(86400)},
	}
	for queue := range options {
		enginetest.CreateTopic(t, e, queue, 2)
	}
	must(t, enginetest.ErrorOf(e.Pop(ctx, queentype.PopRequest{Queue: "jobs", Group: "subscribed"})))
	must(t, e.InitShareGroup(ctx, "share", []queentype.QueueRef{{Name: "jobs"}}))
	for queue := range options {
		for range 3 {
			enginetest.PushTo(t, e, queue, "0", 1)
		}
		if queue != "alone" {
			finish(queue, "worker")
		}
		if queue != "drained" && queue != "typo" {
			pop(queentype.PopRequest{Queue: queue, Group: "old"})
		}
	}
	finish("drained", "old")
	pop(queentype.PopRequest{Queue: "several", Group: "older"})
	pop(queentype.PopRequest{Queue: "listed", AutoAck: true})
	pop(queentype.PopRequest{Queue: "jobs", Group: "unordered", Ordered: new(false)})
	commit("jobs", "kafka", 0)
	commit("jobs", "kafka elsewhere", 1)
	for group, ordered := range map[string]bool{"slow": true, "slow unordered": false} {
		pop(queentype.PopRequest{Queue: "jobs", Group: group, Ordered: &ordered, Lease: 3 * time.Hour})
	}
	failed := pop(queentype.PopRequest{Queue: "jobs", Group: "backing off"})
	must(t, e.Ack(ctx, []queentype.Ack{{
		TransactionID: failed.Messages[0].TransactionID, PartitionID: failed.PartitionID, LeaseID: failed.LeaseID, Group: "backing off",
		Status: queentype.AckRetry, Delay: new(3 * time.Hour),
	}})[0].Err)
	commit("jobs", "behind", 0)
	for queue, p := range options {
		p.Merge = true
		must(t, enginetest.ErrorOf(e.Configure(ctx, queue, p)))
	}
	if found, err := db.IdleGroups(ctx, store.IdleAfter, nil); err != nil || found.Groups != nil {
		t.Errorf("before any group has been idle for long: %+v, %v", found, err)
	}
	storetest.NewClock(t, db).Advance(time.Hour)
	commit("jobs", "behind", 1)

	found, err := db.IdleGroups(ctx, store.IdleAfter, nil)
	must(t, err)
	got := map[string]string{}
	for _, g := range found.Groups {
		advice := queentype.ExplainIdleGroup(&g, found.Groups)
		problem, fix, command := advice.Problem, advice.Fix, advice.Command
		got[g.Queue+"/"+g.Group] = command
		if g.Group == "older" && !strings.Contains(fix, `also removes "old" from`) {
			t.Error(fix)
		}
		if g.Queue == "typo" && problem != `retentionGroups of queue "typo" names "wroker", which does not read it, and so keeps 3 messages that another group has finished` {
			t.Error(problem)
		}
	}
	want := map[string]string{
		"typo/wroker": `queen queue set typo 'retentionGroups=[]' deleteCompleted=true`,
		"listed/":     `queen queue set listed workerGroups=GROUP 'retentionGroups=["worker"]' && queen group delete __QUEUE_MODE__ --queue listed --yes`,
		"last/old":    `queen queue set last 'retentionGroups=[]' deleteCompleted=true && queen group delete old --queue last --yes`,
		"both/old":    `queen queue set both 'retentionGroups=[]' && queen group delete old --queue both --yes`,

		"jobs/behind":    `queen group describe behind`, // it is in use, so the advice must not delete it
		"staffed/wroker": `queen queue set staffed workerGroups=GROUP`,
		"audited/old":    `queen queue set audited 'retentionGroups=[]' && queen group delete old --queue audited --yes`,

		// The commands for one queue write the same list, so their order does not matter.
		"several/old":   `queen queue set several 'retentionGroups=["worker"]' && queen group delete old --queue several --yes`,
		"several/older": `queen queue set several 'retentionGroups=["worker"]' && queen group delete older --queue several --yes`,
		"mixed/old":     `queen queue set mixed 'retentionGroups=["worker"]' && queen group delete old --queue mixed --yes`,
		"mixed/wroker":  `queen queue set mixed 'retentionGroups=["worker"]'`,
	}
	for _, group := range []string{"old", "unordered", "share", "kafka", "kafka elsewhere", "subscribed"} {
		want["jobs/"+group] = queentype.DeleteGroupCommand(group, "jobs")
	}
	for _, queue := range []string{"listed", "staffed"} { // no option names this reader
		want[queue+"/old"] = "queen group delete old --queue " + queue + " --yes"
	}
	if !maps.Equal(got, want) || found.Unchecked != 0 {
		t.Errorf("got %q with %d queues unchecked, want %q", got, found.Unchecked, want)
	}
}
