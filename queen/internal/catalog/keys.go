package catalog

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"iter"
	"log/slog"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	// placeAttempts exceeds the number of times that other brokers can narrow a topic's hashes.
	placeAttempts = 16
	// lookupTimeout keeps a slow database from delaying the response to which a warning is added.
	lookupTimeout = 5 * time.Second
	// strayTimeout is how long a write waits for its stray keys to be recorded.
	strayTimeout = time.Second
)

var errPlacementChanged = fmt.Errorf("%w: the topic changed during every attempt to record its hash of keys; retry", queentype.ErrUnavailable)

// KeyPlacerConfig holds the dependencies of a KeyPlacer.
type KeyPlacerConfig struct {
	DB      *store.DB
	Log     *slog.Logger
	Catalog *Catalog
	// Segments reads about maxBytes of a partition from an offset on.
	Segments func(ctx context.Context, p *Partition, offset int64, maxBytes int) ([]*segment.Segment, error)
}

// KeyPlacer records on each topic the hashes that fit its keys. It is safe for concurrent use.
type KeyPlacer struct{ cfg KeyPlacerConfig }

// NewKeyPlacer returns a KeyPlacer.
func NewKeyPlacer(cfg KeyPlacerConfig) *KeyPlacer { return &KeyPlacer{cfg} }

// PlacePushedKeys returns the routing for messages whose partitions Queen chooses by key. All hashes that the topic has
// afterwards agree with that choice, so every broker makes the same.
func (k *KeyPlacer) PlacePushedKeys(ctx context.Context, q *Queue, keys iter.Seq[[]byte]) (*Routing, error) {
	r := q.Routing.Load()
	if r.Count < 2 {
		return r, nil
	}
	if p := (placement{hashes: r.hashes()}).withPushes(keys, r.Count); !p.pushed || r.placed.pushed && p.hashes == r.placed.hashes {
		return r, nil
	}
	return k.update(ctx, q, func(r *Routing, p placement) (placement, error) { return p.withPushes(keys, r.Count), nil })
}

// KeyScan calls add with the keys of a write until that returns false. It can be called several times.
type KeyScan func(add func(key []byte) bool) error

// AdmitKeys records what the keys of a write to p show about the topic's hash, before the write is stored. fit has compared
// them once. If none of the topic's hashes fits, it refuses the write or records the writer.
func (k *KeyPlacer) AdmitKeys(ctx context.Context, p *Partition, w KeyWriter, fit KeyFit, scan KeyScan) error {
	stray := fit.hashes == 0 && fit.routing.recorded() && !fit.routing.enforced
	if fit.Known() || stray && !p.Queue.strays.wanted(time.Now()) {
		return nil
	}
	if fit.Refusal(p, w) != nil { // a refusal is final, and another broker may just have added partitions or stated another hash
		if err := k.cfg.Catalog.Reload(ctx, p.Queue); err != nil {
			return err
		}
	}
	if stray {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, strayTimeout)
		defer cancel()
	}
	now := time.Now()
	_, err := k.update(ctx, p.Queue, func(r *Routing, placed placement) (placement, error) {
		again := r.fit(p.Number, placed.hashes)
		if err := scan(again.Add); err != nil {
			return placed, err
		}
		switch {
		// A person chooses a push's partition, which may fit another hash by chance.
		case again.hashes != 0 && (w.Kafka || again.hashes.name() == placed.hashes.name()):
			placed.hashes, placed.likely = again.hashes, cmp.Or(placed.likely, again.hashes&w.defaultHash())
			return placed, nil
		case r.enforced:
			return placed, w.refusal(p, placed.hashes)
		}
		evidence, err := evidenceOf(r.fit(p.Number, allHashes&^placed.hashes), scan)
		return placed.withStray(w.String(), p.Queue.strays.add(evidence, r.Count), now), err
	})
	if stray && !p.Queue.Routing.Load().enforced {
		return nil // no route depends on the record, and the writer's next keys try again
	}
	return err
}

// evidenceOf compares the first keys of a write with the hashes of fit.
func evidenceOf(fit KeyFit, scan KeyScan) (e hashEvidence, err error) {
	err = scan(func(key []byte) bool {
		if len(key) > 0 {
			fit.add(key)
			e.addKey(maphash.Bytes(keySeed, key))
		}
		return fit.keys < strayKeysPerBatch
	})
	e.hashes = fit.hashes
	return e, err
}

// update stores the placement that change derives from the topic's, and returns a routing that change leaves as it is.
// If another change of the topic comes first, change is called again.
func (k *KeyPlacer) update(ctx context.Context, q *Queue, change func(*Routing, placement) (placement, error)) (*Routing, error) {
	select {
	case q.placing <- struct{}{}:
		defer func() { <-q.placing }()
	case <-ctx.Done():
		return nil, errPlacementChanged
	}
	for range placeAttempts {
		r := q.Routing.Load()
		if r.Count < 2 {
			return r, nil
		}
		p, err := k.currentPlacement(ctx, q, r)
		if err != nil {
			return nil, err
		}
		p, err = change(r, p.withStated(r.stated, time.Now()))
		if err != nil || p == r.placed {
			return r, err
		}
		if err := k.save(ctx, q, r, p); err != nil {
			return nil, err
		}
	}
	return nil, errPlacementChanged
}

// save stores a placement unless the topic has changed since r, and reloads the topic.
func (k *KeyPlacer) save(ctx context.Context, q *Queue, r *Routing, p placement) error {
	var saved bool
	if err := k.cfg.Catalog.Retry(ctx, func(ctx context.Context) (err error) {
		saved, err = k.cfg.DB.SetKeyPlacement(ctx, q.ID, r.version, p.row())
		return err
	}); err != nil {
		return dbcall.Wrap("record the hash of keys", err)
	}
	if was := r.placed; saved && p.stray.At != 0 && (p.stray.At-was.stray.At > int64(strayRenewedAfter.Seconds()) || was.stray.Hash == "") {
		for _, d := range k.KeyDisagreements(context.WithoutCancel(ctx), q.ID) { // no later write repeats this warning
			problem, fix := queentype.ExplainKeyDisagreement(&d)
			k.cfg.Log.Warn("writers disagree on the partition of a key", "queue", d.Queue, "detail", problem, "fix", fix)
		}
	}
	return k.cfg.Catalog.Reload(ctx, q)
}

// KeyDependents returns the features of a queue that depend on the key, or none if they cannot be read.
func (k *KeyPlacer) KeyDependents(ctx context.Context, queue int64) KeyDependents {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, _ := k.cfg.DB.KeyDependents(ctx, queue) // the store logs a failure
	return KeyDependents(found)
}

// KeyDisagreements returns the disagreement of a topic's writers, or for 0 those of the first topics. It returns none if they
// cannot be read.
func (k *KeyPlacer) KeyDisagreements(ctx context.Context, queue int64) []store.KeyDisagreement {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, _ := k.cfg.DB.KeyDisagreements(ctx, queue) // the store logs a failure
	return found
}
