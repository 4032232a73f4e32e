package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"queenmq/cmd/queen/bench"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

// windowIDs is how many ids a window holds before the first round.
const windowIDs = 1_000_000

func deduplication() []comparison {
	filled, noWindow := batches(func(p *bench.Push) { p.Fill = windowIDs }), batches(func(p *bench.Push) { p.Window = 0 })
	half := batches(func(p *bench.Push) { p.Fill, p.Duplicates = windowIDs, 50 })
	return []comparison{
		{name: "A window with a million ids", load: filled, against: peer{name: "No window"}, other: noWindow, light: true},
		{name: "The same, and half are duplicates", load: half, against: peer{name: "No duplicates"}, other: filled, light: true},
		{name: "A million ids, without the cache", load: filled, against: peer{name: "No window"}, other: noWindow, start: withFlags("--no-dedup-cache")},
		{name: "A million ids, `dedupScope=queue`", load: withOptions(filled, `{"dedupScope":"queue"}`), against: peer{name: "Partition scope"}, other: filled, light: true},
	}
}

// configuredPush is a push load whose queue has further options.
type configuredPush struct {
	*bench.Push
	options string
}

func withOptions(push load, options string) load {
	return func(l *lab, t target) bench.Side { return configuredPush{push(l, t).(*bench.Push), options} }
}

// Prepare implements bench.Side.
func (p configuredPush) Prepare(ctx context.Context) error {
	broker, err := client.New(client.Config{URL: "http://" + p.Addr})
	if err != nil {
		return err
	}
	if _, err := broker.Configure(ctx, api.ConfigureRequest{Queue: p.Queue, Options: []byte(p.options)}); err != nil {
		return err
	}
	return p.Push.Prepare(ctx)
}

// cacheMemory measures the memory that the dedup cache takes for an id.
func cacheMemory(ctx context.Context, l *lab) (_ []figure, err error) {
	stop := l.scope()
	defer func() { err = errors.Join(err, stop()) }()
	t, err := l.startBroker(ctx, l.queen)
	if err != nil {
		return nil, err
	}
	p := newPush(l, t, 8, 100, 1)
	p.Fill = int64(l.size(10 * windowIDs))
	if err := p.Prepare(ctx); err != nil {
		return nil, err
	}
	broker, err := client.New(client.Config{URL: "http://" + t.http})
	if err != nil {
		return nil, err
	}
	metrics, err := broker.Do(ctx, http.MethodGet, "/metrics/prometheus", nil)
	if err != nil {
		return nil, err
	}
	var bytes, ids float64
	for name, value := range map[string]*float64{"queen_dedup_cache_bytes": &bytes, "queen_dedup_cache_hashes": &ids} {
		_, sample, _ := strings.Cut(string(metrics), "\n"+name+" ")
		if _, err := fmt.Sscan(sample, value); err != nil {
			return nil, fmt.Errorf("read the metric %s: %w", name, err)
		}
	}
	return []figure{{"Cache memory with " + rounded(ids) + " ids in one partition", fmt.Sprintf("%.1f bytes per id", bytes/ids)}}, nil
}
