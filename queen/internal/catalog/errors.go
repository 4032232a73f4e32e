package catalog

import (
	"fmt"

	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
)

// UnknownQueueError wraps ErrUnknownQueue, or ErrUnknownQueueID if ref has no name.
func UnknownQueueError(ref queentype.QueueRef) error {
	if ref.Name == "" {
		return fmt.Errorf("%w: %s", model.ErrUnknownQueueID, ref.TopicID)
	}
	return fmt.Errorf("%w: %q", model.ErrUnknownQueue, ref.Name)
}
