package kafkawire

import (
	"context"
	"errors"
	"time"

	"queenmq/queen/queentype"
)

// offsetsTopic is the topic in which Kafka stores committed offsets. This broker stores them in a table,
// and the engine copies them to the topic while a client reads it. The first FindCoordinator for a group creates it, as
// on Kafka. So does Metadata for its name, because a monitor may start first, and HTTP groups look for no coordinator.
const offsetsTopic = "__consumer_offsets"

// No group depends on offsetsTopic, so FindCoordinator gives its creation a short timeout, and backs off after a failure.
const (
	offsetsTopicTimeout = time.Second
	offsetsTopicBackoff = 10 * time.Second
)

// tryCreateOffsetsTopic creates offsetsTopic if it does not exist. The client need not stay: librdkafka closes its
// bootstrap connection during its first FindCoordinator.
func (s *Server) tryCreateOffsetsTopic() {
	if now := time.Now(); now.Unix() < s.offsetsTopicRetryAt.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, offsetsTopicTimeout)
	defer cancel()
	if err := s.findOrCreateOffsetsTopic(ctx); err != nil {
		s.offsetsTopicRetryAt.Store(time.Now().Add(offsetsTopicBackoff).Unix())
		s.log.Debug("could not create the offsets topic; will retry", "topic", offsetsTopic, "err", err)
	}
}

func (s *Server) findOrCreateOffsetsTopic(ctx context.Context) error {
	found, err := s.engine.Queues(ctx, []queentype.QueueRef{{Name: offsetsTopic}})
	if err != nil {
		return err
	}
	if !errors.Is(found[0].Err, queentype.ErrUnknownQueue) {
		return found[0].Err
	}
	_, err = s.engine.CreateQueue(ctx, queentype.NewQueue{Name: offsetsTopic, Partitions: 1, Options: queentype.TopicOptions()})
	if errors.Is(err, queentype.ErrQueueExists) { // another broker created it first
		return nil
	}
	return err
}
