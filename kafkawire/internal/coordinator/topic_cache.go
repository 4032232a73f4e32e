package coordinator

import (
	"context"
	"sync"
	"time"

	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/queen/queentype"
)

// Catalog is the part of the engine that lists topics.
type Catalog interface {
	CatalogVersion() int64
	AllQueues(ctx context.Context) ([]queentype.Queue, error)
}

// TopicCache shares the latest topic image among all groups of a broker. It holds all topics
// because lookups by name cannot resolve a regex subscription.
type TopicCache struct {
	catalog     Catalog                    // immutable
	visible     func(queentype.Queue) bool // immutable
	minInterval time.Duration

	loading chan struct{} // semaphore with one slot, held while loading

	mu          sync.Mutex
	image       *consumergroup.TopicImage
	version     int64     // catalog version at loadStart
	loadStart   time.Time // when the load of image began
	lastAttempt time.Time // when the latest load began, even if it failed
}

// loadTimeout limits the wait for an image.
const loadTimeout = 10 * time.Second

// NewTopicCache returns a cache of the queues for which visible reports true.
func NewTopicCache(catalog Catalog, visible func(queentype.Queue) bool) *TopicCache {
	return &TopicCache{catalog: catalog, visible: visible, minInterval: time.Second, loading: make(chan struct{}, 1)}
}

// Current returns the cached image. If the catalog has changed, it reloads first, at most
// once per second. If another load is running or the load fails, it returns the old image,
// so heartbeats do not queue and members keep their assignments.
func (t *TopicCache) Current(ctx context.Context) (*consumergroup.TopicImage, error) {
	t.mu.Lock()
	image, changed := t.image, t.version != t.catalog.CatalogVersion() && time.Since(t.lastAttempt) >= t.minInterval
	t.mu.Unlock()
	switch {
	case image == nil:
		return t.Fresh(ctx)
	case !changed:
		return image, nil
	}
	select {
	case t.loading <- struct{}{}:
		defer func() { <-t.loading }()
	default:
		return image, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, loadTimeout, queentype.ErrTimedOut)
	defer cancel()
	if newer, err := t.load(ctx); err == nil {
		return newer, nil
	}
	return image, nil // the next heartbeat tries again
}

// Fresh returns an image whose load began after this call, so it contains every topic
// created earlier. Concurrent callers share one query.
func (t *TopicCache) Fresh(ctx context.Context) (*consumergroup.TopicImage, error) {
	at := time.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, loadTimeout, queentype.ErrTimedOut)
	defer cancel()
	select {
	case t.loading <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	defer func() { <-t.loading }()
	t.mu.Lock()
	image, began := t.image, t.loadStart
	t.mu.Unlock()
	if image != nil && began.After(at) {
		return image, nil
	}
	return t.load(ctx)
}

// load queries the catalog and caches the image. The caller holds t.loading.
func (t *TopicCache) load(ctx context.Context) (*consumergroup.TopicImage, error) {
	began, version := time.Now(), t.catalog.CatalogVersion()
	t.mu.Lock()
	t.lastAttempt = began
	t.mu.Unlock()
	queues, err := t.catalog.AllQueues(ctx)
	if err != nil {
		return nil, err
	}
	topics := make(map[string]consumergroup.Topic, len(queues))
	for _, q := range queues {
		if t.visible(q) {
			topics[q.Name] = consumergroup.Topic{ID: q.TopicID, Partitions: int32(max(q.Partitions, 1))} // as in Metadata
		}
	}
	image := consumergroup.NewTopicImage(topics)
	t.mu.Lock()
	t.image, t.loadStart, t.version = image, began, version
	t.mu.Unlock()
	return image, nil
}
