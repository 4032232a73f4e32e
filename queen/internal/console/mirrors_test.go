//go:build long

package console

import (
	"errors"
	"testing"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// mirror adds a mirrored topic in each state, and two groups.
func (s *site) mirror(failure string) {
	ctx := s.t.Context()
	var errs []error
	for _, name := range []string{"caught-up", "copying", "killed", "moved", "silent", "stalled", "stopped"} {
		s.addTopic(name, 3)
		errs = append(errs, s.engine.BeginMirror(ctx, queentype.MirrorSpec{Topic: name, Partitions: 3}))
	}
	errs = append(errs, s.engine.PromoteMirror(ctx, "moved", store.Promotion{}), s.engine.ReportMirrors(ctx, []store.MirrorReport{
		{Topic: "caught-up"},
		{Topic: "copying", Lag: 1_250_000, SecondsLeft: new(int64(300))},
		{Topic: "silent", Lag: 7},
		{Topic: "stopped", Error: failure},
		{Topic: "stalled", Stalled: "no response"},
		{Topic: "killed", Stalled: "no reply"},
	}))
	if err := errors.Join(errs...); err != nil {
		s.t.Fatal(err)
	}
	// The others must not fall silent on a slow machine.
	must(storetest.Pool(s.t, s.db).Exec(ctx, `UPDATE mirrors
		SET reported_at = now() + CASE WHEN lag = 7 OR stalled <> '' THEN interval '-1 hour' ELSE interval '1 hour' END,
		    stalled_at = stalled_at + CASE stalled WHEN 'no reply' THEN interval '-1 hour' ELSE interval '1 hour' END`))
	for group, offset := range map[string]int64{"invoices": 0, "reports": 40} {
		must(s.engine.CopyMirrorGroup(ctx, queentype.MirrorPosition{GroupID: group, Offsets: []queentype.Cursor{{Partition: queentype.PartitionRef{Queue: queentype.QueueRef{Name: "copying"}}, Offset: offset}}}))
	}
}

func TestMirrorPagesShowProgressAndOfferNoWrites(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	v.get("/topics").want(200).lacks("Mirrored topics")
	s.mirror("<u>truncated")
	v.get("/topics").want(200, "Mirrored topics", "copying mirrored").lacks("moved mirrored")
	v.get("/topics/mirrors").want(200, "caught-up Caught up", "copying Copying 3 1,250,000 5", "moved Promoted", "silent Not running", "killed Not running 3 0",
		"stalled Stalled no response 3 Unknown", "stopped Stopped <u>truncated", "invoices Copied 0", "reports Waiting for records 40").lacks("<u>")
	v.get("/topic", "topic", "copying").want(200, "queen mirror promote").lacks(`id="send"`)
	v.get("/topic", "topic", "copying").lacks("Purge messages")
	v.get("/topic", "topic", "moved").want(200, "Send message").lacks("queen mirror promote")
	v.get("/topic/partitions", "topic", "copying").want(200).lacks("Add partitions")
	v.get("/topic/partitions", "topic", "moved").want(200, "Add partitions")
	v.post("/topic/purge-messages", "topic", "copying", "confirm", "copying").want(409, "queen mirror promote")
	v.post("/topic/partitions", "topic", "copying", "partitions", "4", "confirm", "yes").want(409, "queen mirror promote")
	s.addUser("ann", accesstest.Allow("ann", access.Describe, access.Topic("copying")), accesstest.Allow("ann", access.Describe, access.Group("reports")))
	s.logIn("ann").get("/topics/mirrors").want(200, "copying", "reports").lacks("stopped")
	s.logIn("ann").get("/topics/mirrors").lacks("invoices")
}
