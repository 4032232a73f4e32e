package coordinator

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/queen/queentype"
)

// Concurrent joins share one topic query, and none gets an image older than its call.
func TestImagesAreFreshAndShared(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		slow := &slowCatalog{}
		images := NewTopicCache(slow, func(queentype.Queue) bool { return true })
		seen := make(chan *consumergroup.TopicImage)
		for range 50 {
			go func() {
				image, err := images.Fresh(t.Context())
				if err != nil {
					t.Error(err)
				}
				seen <- image
			}()
		}
		synctest.Wait()
		slow.create("t")
		for range 50 {
			<-seen
		}
		if slow.lists != 2 {
			t.Errorf("%d lists for 50 that came together", slow.lists)
		}
		image, err := images.Fresh(t.Context())
		if _, ok := image.ByName["t"]; err != nil || !ok {
			t.Errorf("a topic made before is not there: %v", err)
		}
		again, err := images.Current(t.Context())
		if again != image || err != nil {
			t.Errorf("another image, %v, although nothing changed", err)
		}
		// During a load, heartbeats use the previous image.
		slow.create("u")
		<-time.After(time.Second)
		go func() { seen <- must(images.Fresh(t.Context())) }()
		synctest.Wait()
		began := time.Now()
		again = must(images.Current(t.Context()))
		if again != image || time.Since(began) != 0 {
			t.Errorf("a heartbeat waited %v", time.Since(began))
		}
		if newer := <-seen; newer != must(images.Current(t.Context())) {
			t.Error("the newer image is not used")
		}
		slow.err = errors.New("gone")
		if _, err := images.Fresh(t.Context()); err == nil {
			t.Error("a fresh image without a database")
		}
	})
}

func must(image *consumergroup.TopicImage, err error) *consumergroup.TopicImage {
	if err != nil {
		panic(err)
	}
	return image
}

// slowCatalog takes a second to list its queues.
type slowCatalog struct {
	lists int
	err   error

	mu     sync.Mutex
	queues []queentype.Queue
}

func (s *slowCatalog) create(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queues = append(s.queues, queentype.Queue{Name: name, TopicID: uuid.New(), Partitions: 1})
}

func (s *slowCatalog) CatalogVersion() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return int64(len(s.queues))
}

func (s *slowCatalog) AllQueues(context.Context) ([]queentype.Queue, error) {
	s.lists++
	<-time.After(time.Second)
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.queues), s.err
}
