package admin

import (
	"errors"
	"strings"
	"testing"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// The entry points also refuse early, so their tests would not notice a method without a check.
func TestTopicOperationsAuthorize(t *testing.T) {
	t.Parallel()
	db, ctx := storetest.Isolated(t), t.Context()
	e := enginetest.Open(t, db)
	enginetest.CreateTopic(t, e, "secret", 1)
	enginetest.CreateTopic(t, e, "mine", 1)
	users := accesstest.Open(t, access.Config{DB: db})
	must(t, users.EnsureSuperuser(ctx, "root", "a long password"))
	must(t, users.CreateUser(ctx, nil, "u", "a long password", false))
	must(t, users.CreateACLs(ctx, nil, []access.ACL{accesstest.Allow("u", access.Delete, access.Topic("mine"))}))
	id, err := users.LoginPassword(ctx, "127.0.0.1", "u", "a long password")
	must(t, err)
	c := New(Config{Engine: e.Engine, Access: users}).As(ctx, id)
	errOf := func(_ any, err error) error { return err }
	for name, err := range map[string]error{
		"CreateTopic":     errOf(c.CreateTopic(ctx, "new", 1, nil)),
		"CreateQueue":     errOf(c.CreateQueue(ctx, NewTopic{NewQueue: queentype.NewQueue{Name: "not valid"}})),
		"AddPartitions":   errOf(c.AddPartitions(ctx, "secret", 2, false)),
		"Queue":           errOf(c.Queue(ctx, "secret")),
		"DescribeConfigs": errOf(c.DescribeConfigs(ctx, "mine")),
		"AlterConfigs":    errOf(c.AlterConfigs(ctx, "mine", nil)),
		"Configure":       errOf(c.Configure(ctx, "mine", queentype.OptionsPatch{})),
		"Configure/merge": errOf(c.Configure(ctx, "mine", queentype.OptionsPatch{Merge: true, Existing: true})),
		"FindID":          errOf(c.FindID(ctx, queentype.IDQuery{Queue: "mine", ID: []byte("a")})),
		"OffsetsAt":       errOf(c.OffsetsAt(ctx, "secret", 0, 0, enginetest.LookUpQueue(t, e, "secret").Queue.CreatedAt)),
		"Purge":           errOf(c.Purge(ctx, Purge{Queue: "secret"})),
		"Truncate":        c.Truncate(ctx, []queentype.Truncation{{Partition: enginetest.At("secret", 0)}})[0].Err,
		"DeleteQueue":     errOf(c.DeleteQueue(ctx, "secret")),
	} {
		if !errors.Is(err, access.ErrDenied) {
			t.Errorf("%s: %v", name, err)
		}
	}
	byID := func(name string) queentype.QueueRef {
		return queentype.QueueRef{TopicID: enginetest.LookUpQueue(t, e, name).Queue.TopicID}
	}
	got := c.DeleteQueues(ctx, []queentype.QueueRef{byID("secret"), byID("mine")})
	if !errors.Is(got[0].Err, access.ErrDenied) || strings.Contains(got[0].Err.Error(), "secret") || got[1].Queue.Name != "mine" {
		t.Errorf("deleting by id: %+v", got)
	}
}
