package admin

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"queenmq/queen"
)

const unsupportedText = "not served: this server's engine does not support the operation"

// Zero arguments are invalid for many operations, so this also checks which error comes first.
func TestOperationsWithoutAnEngineAreNotServed(t *testing.T) {
	t.Parallel()
	// These need no engine, or first need another dependency or a name.
	others := []string{
		"ACLs", "AddPartitions", "AlterGroupConfigs", "AlterQuotas", "CreateACLs", "CreateTopic", "CreateUser", "Decide", "DeleteACLs",
		"DeleteUser", "ExplainUnknown", "GroupConfigs", "GroupMembership", "GroupStates", "Lockouts", "PartitionNumber", "Quotas", "Require",
		"RequireOrCreate", "SetGroupConfigs", "SetUserDisabled", "TimerOnlyQueues", "UpdateUser", "Users",
	}
	c, ctx := New(Config{}).As(t.Context(), nil), t.Context()
	errs := map[string]error{
		"AlterGroupConfigs": c.AlterGroupConfigs(ctx, "g", queen.GroupConfigChange{}),
		"Truncate":          c.Truncate(ctx, make([]queen.Truncation, 1))[0].Err,
		"forced deletion":   c.DeleteGroup(ctx, queen.GroupDeletion{Group: "g", Force: true}),
	}
	_, errs["AddPartitions"] = c.AddPartitions(ctx, "q", 1, false)
	_, errs["invalid Purge"] = c.Purge(ctx, Purge{BeforeOffset: new(int64(-1))})
	errs["invalid ReportMirrors"] = c.ReportMirrors(ctx, make([]queen.MirrorReport, 1))
	for i := range reflect.TypeOf(c).NumMethod() {
		name, method := reflect.TypeOf(c).Method(i).Name, reflect.ValueOf(c).Method(i)
		signature := method.Type()
		if signature.Out(signature.NumOut()-1) != reflect.TypeFor[error]() || slices.Contains(others, name) {
			continue
		}
		args := []reflect.Value{reflect.ValueOf(ctx)}
		for len(args) < signature.NumIn() && (!signature.IsVariadic() || len(args) < signature.NumIn()-1) {
			args = append(args, reflect.Zero(signature.In(len(args))))
		}
		results := method.Call(args)
		errs[name], _ = results[len(results)-1].Interface().(error)
	}
	for name, err := range errs {
		if !errors.Is(err, ErrNotServed) || err.Error() != unsupportedText {
			t.Errorf("%s: got %v, want %s", name, err, unsupportedText)
		}
	}
}

// basicEngine has some parts of a released engine, and none of the methods that refine them.
type basicEngine struct {
	groupEngine
	deadLetterEngine
	timerInspector
	deleted []string
}

func (e *basicEngine) DeleteGroupFrom(_ context.Context, group, _ string, _ bool) error {
	e.deleted = append(e.deleted, group)
	return nil
}

func (e *basicEngine) DeleteQueue(_ context.Context, ref queen.QueueRef) (queen.Queue, error) {
	e.deleted = append(e.deleted, ref.Name)
	return queen.Queue{}, nil
}

func (*basicEngine) ReplayDeadLetters(context.Context, queen.DeadQuery) ([]queen.Replayed, error) {
	return make([]queen.Replayed, 2), nil
}

func (*basicEngine) DeadLetters(context.Context, queen.DeadQuery) ([]queen.DeadLetter, int, error) {
	return nil, 3, nil
}

func (*basicEngine) TimerQueues(context.Context) ([]string, error) { return []string{"later"}, nil }

// Lagging is only one method of its part.
func (*basicEngine) Lagging(context.Context, time.Duration) ([]queen.PartitionLag, time.Time, error) {
	return nil, time.Time{}, nil
}

func TestAPartialEngineIsServedThroughItsOlderMethods(t *testing.T) {
	t.Parallel()
	e, ctx := &basicEngine{}, t.Context()
	c := New(Config{Engine: e}).As(ctx, nil)

	must(t, c.DeleteGroup(ctx, queen.GroupDeletion{Group: "g"}))
	c.DeleteQueues(ctx, []queen.QueueRef{{Name: "a"}, {Name: "b"}})
	if want := []string{"g", "a", "b"}; !slices.Equal(e.deleted, want) {
		t.Errorf("deleted %q, want %q", e.deleted, want)
	}
	if page, err := c.ReplayDeadLetterPage(ctx, queen.DeadQuery{}, ""); len(page.Results) != 2 || page.Remaining != 3 {
		t.Errorf("a replay: got %+v and %v, want 2 results and 3 remaining", page, err)
	}
	if _, err := c.ReplayDeadLetterPage(ctx, queen.DeadQuery{}, "next"); !errors.Is(err, queen.ErrInvalidRequest) {
		t.Errorf("a cursor: got %v, want ErrInvalidRequest", err)
	}
	if names, err := c.TimerQueues(ctx); !slices.Equal(names, []string{"later"}) {
		t.Errorf("timers: got %q and %v, want one queue", names, err)
	}
	if configs, err := c.GroupConfigs(ctx, "g"); len(configs) != len(queen.GroupConfigKeys()) {
		t.Errorf("group configs: got %v and %v, want the defaults", configs, err)
	}
	if _, _, err := c.Lagging(ctx, 0); !errors.Is(err, ErrNotServed) {
		t.Errorf("an incomplete part: got %v, want ErrNotServed", err)
	}
}

func TestTheZeroServiceServesNothing(t *testing.T) {
	t.Parallel()
	if _, err := new(Service).As(t.Context(), nil).AllQueues(t.Context()); !errors.Is(err, ErrNotServed) {
		t.Errorf("got %v, want ErrNotServed", err)
	}
}
