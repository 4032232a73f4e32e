package coordinator

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/queentype"
)

// Query sends a request to any other broker, whatever its advertised address. group is the
// group that the request is about, or empty for ListGroups.
func (f *Forwarder) Query(ctx context.Context, to queentype.Broker, group string, req kmsg.Request) (kmsg.Response, error) {
	return f.send(ctx, Request{ClientID: PeerSoftwareName}, req, to, group)
}
