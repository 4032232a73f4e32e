//go:build long

package consume_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/groups"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

const (
	limit    = "share.delivery.count.limit"
	renewKey = "share.renew.acknowledge.enable"
)

type values = map[string]string

func TestChangesAreAtomicAndVisibleAtOnce(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	const group = "odd\x00id"
	for i, step := range []struct {
		change queentype.GroupConfigChange
		err    error
		want   values
		limit  int
	}{
		{queentype.GroupConfigChange{Set: values{limit: "3"}, ValidateOnly: true}, nil, nil, 5},
		{queentype.GroupConfigChange{Set: values{limit: " 03"}}, nil, values{limit: "3"}, 3},
		{queentype.GroupConfigChange{Set: values{limit: "4", "unknown": "1"}}, queentype.ErrInvalidConfig, values{limit: "3"}, 3},
		{queentype.GroupConfigChange{Set: values{"errors.deadletterqueue.topic.name": "dlq"}}, queentype.ErrInvalidConfig, values{limit: "3"}, 3},
		{queentype.GroupConfigChange{Set: values{renewKey: "False"}}, nil, values{limit: "3", renewKey: "false"}, 3},
		{queentype.GroupConfigChange{Set: values{limit: "4"}, Replace: true}, nil, values{limit: "4"}, 4},
		{queentype.GroupConfigChange{Delete: []string{limit, "\x00"}}, nil, nil, 5},
	} {
		if err := e.AlterGroupConfigs(t.Context(), group, step.change); !errors.Is(err, step.err) {
			t.Fatalf("step %d: %v, want %v", i, err, step.err)
		}
		if got, err := e.GroupConfigs(t.Context(), group); err != nil || !maps.Equal(got, step.want) {
			t.Errorf("step %d: configs %v, %v; want %v", i, got, err, step.want)
		}
		if got, err := e.GroupSettings(t.Context(), group); err != nil || got.ShareDeliveryLimit != step.limit {
			t.Errorf("step %d: settings %+v, %v; want limit %d", i, got, err, step.limit)
		}
		if got, err := e.ConfiguredGroups(t.Context()); err != nil || slices.Contains(got, group) != (step.want != nil) {
			t.Errorf("step %d: groups %q, %v", i, got, err)
		}
	}
}

func TestCacheFollowsOtherBrokers(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	var version int64
	s := groups.NewConfigStore(groups.ConfigStoreConfig{DB: db, CatalogVersion: func(context.Context) (int64, error) { return version, nil }})
	pollCatalog := func() {
		var err error
		version, err = db.CatalogVersion(t.Context())
		if err != nil {
			t.Fatal(err)
		}
	}
	set := func(call uuid.UUID, v string) {
		if err := db.AlterGroupConfigs(t.Context(), call, "g", values{limit: v}, nil); err != nil {
			t.Fatal(err)
		}
	}
	get := func(ctx context.Context) int {
		settings, err := s.GroupSettings(ctx, "g")
		if err != nil {
			t.Fatal(err)
		}
		return settings.ShareDeliveryLimit
	}
	pollCatalog()
	get(t.Context())
	first := uuid.New()
	set(first, "2")
	set(uuid.New(), "3")
	set(first, "2") // a late retry
	if got := get(t.Context()); got != 5 {
		t.Errorf("before the poll: %d, want the cached 5", got)
	}
	pollCatalog()
	poll.Within(30*time.Second).Until(t, "the value 3 after the poll", func() bool { return get(t.Context()) == 3 })
	set(uuid.New(), "4")
	pollCatalog()
	failing, cancel := context.WithCancel(t.Context())
	cancel()
	if got := get(failing); got != 3 {
		t.Errorf("after a failed reload: %d, want the cached 3", got)
	}
	if got, err := s.Current(failing, "g"); err == nil {
		t.Errorf("a share fetch would use the outdated %+v", got)
	}
}

func TestIsolationLevelAppliesAtEveryBrokerOnceItsChangeReturns(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	other := enginetest.Open(t, storetest.Open(t, db))
	q := newTopic(enginetest.OpenStoredLog(t, db), other, "t")
	elsewhere := q.elsewhere()
	q.Want(elsewhere.fetch("a", 10), "")
	q.begin("aborted")(false)
	q.produce(1)
	q.set("share.isolation.level", "read_committed")
	q.Want(elsewhere.fetch("a", 10), "2-2x1 b2")

	// The change also reaches a fetch that is waiting.
	q.set("share.isolation.level", "read_uncommitted")
	r, got := q.request("a", 10), make(chan string)
	r.MaxWait = time.Minute
	go func() { got <- elsewhere.send(r) }()
	other.UntilWaiting(t)
	q.set("share.isolation.level", "read_committed")
	q.begin("aborted")(false)
	q.produce(1)
	q.Want(<-got, "5-5x1 b5")
}

func TestBoundsLimitNewAndStoredValues(t *testing.T) {
	t.Parallel()
	const limitMax = "group.share.max.delivery.count.limit"
	db := storetest.Isolated(t)
	e, other := enginetest.Open(t, db), enginetest.Open(t, db)
	wantLimit := func(want int) {
		t.Helper()
		for _, broker := range []*enginetest.Broker{e, other} {
			// The first attempt counts, unless a busy machine makes it fall back to the cache.
			began := time.Now()
			got, err := broker.GroupSettings(t.Context(), "g")
			if err != nil || got.ShareDeliveryLimit != want && time.Since(began) < time.Second {
				t.Fatalf("settings %+v, %v; want limit %d", got, err, want)
			}
			poll.Until(t, "the new limit", func() bool {
				got, err := broker.GroupSettings(t.Context(), "g")
				return err == nil && got.ShareDeliveryLimit == want
			})
		}
	}
	for i, step := range []struct {
		bounds         queentype.GroupConfigChange
		boundsErr      error
		value          string
		valueErr       error
		effectiveLimit int
	}{
		{queentype.GroupConfigChange{Set: values{limitMax: "26"}}, queentype.ErrInvalidConfig, "11", queentype.ErrInvalidConfig, 5},
		{queentype.GroupConfigChange{Set: values{limitMax: "4"}}, queentype.ErrInvalidConfig, "10", nil, 10},
		{queentype.GroupConfigChange{Set: values{limitMax: "25", limit: "5"}}, queentype.ErrInvalidConfig, "25", queentype.ErrInvalidConfig, 10},
		{queentype.GroupConfigChange{Set: values{limitMax: " 25"}}, nil, "25", nil, 25},
		{queentype.GroupConfigChange{Set: values{limitMax: "7"}}, nil, "8", queentype.ErrInvalidConfig, 7},
		{queentype.GroupConfigChange{Replace: true}, nil, "11", queentype.ErrInvalidConfig, 10}, // 25 is still stored
	} {
		if err := e.AlterGroupConfigBounds(t.Context(), step.bounds); !errors.Is(err, step.boundsErr) {
			t.Fatalf("step %d: bounds: %v, want %v", i, err, step.boundsErr)
		}
		if err := e.AlterGroupConfigs(t.Context(), "g", queentype.GroupConfigChange{Set: values{limit: step.value}}); !errors.Is(err, step.valueErr) {
			t.Fatalf("step %d: value: %v, want %v", i, err, step.valueErr)
		}
		wantLimit(step.effectiveLimit)
	}
}
