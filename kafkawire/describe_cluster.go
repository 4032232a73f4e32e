package kafkawire

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/placement"
	"queenmq/queen/access"
)

// The endpoint types of DescribeCluster.
const (
	endpointBrokers     int8 = 1
	endpointControllers int8 = 2
)

// describeCluster handles DescribeCluster (60) v0–2. There are no controller endpoints.
// Only live brokers are listed, so none is fenced.
func (c *conn) describeCluster(_ context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DescribeClusterRequest)
	resp := req.ResponseKind().(*kmsg.DescribeClusterResponse)
	cl := c.cluster()
	resp.ClusterID, resp.ControllerID, resp.EndpointType = cl.ID, -1, endpointBrokers
	resp.ClusterAuthorizedOperations = operationsOmitted
	if req.Version >= 1 && req.EndpointType != endpointBrokers {
		text := "only the broker endpoint type is supported"
		resp.ErrorCode, resp.ErrorMessage = errcode.UnsupportedEndpointType, &text
		if req.EndpointType == endpointControllers {
			resp.ErrorCode = errcode.MismatchedEndpointType
		}
		return resp, nil
	}
	resp.ControllerID = placement.Controller(cl)
	resp.ClusterAuthorizedOperations = r.operations(req.IncludeClusterAuthorizedOperations, clusterOperations, access.Cluster())
	for _, b := range placement.Brokers(cl) {
		rb := kmsg.NewDescribeClusterResponseBroker()
		rb.NodeID, rb.Host, rb.Port = b.ID, b.Host, b.Port
		resp.Brokers = append(resp.Brokers, rb)
	}
	return resp, nil
}
