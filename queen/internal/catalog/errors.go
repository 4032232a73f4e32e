package catalog

import (
	"fmt"

	"queenmq/queen/queentype"
)

// UnknownQueueError wraps ErrUnknownQueue, or ErrUnknownQueueID if ref has no name.
func UnknownQueueError(ref queentype.QueueRef) error {
	if ref.Name == "" {
		return fmt.Errorf("%w: %s", queentype.ErrUnknownQueueID, ref.TopicID)
	}
	return fmt.Errorf("%w: %q%s", queentype.ErrUnknownQueue, ref.Name, queentype.SpaceHint(ref.Name))
}
