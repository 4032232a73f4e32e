package kafkawire

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
)

// apiVersions handles ApiVersions (18) v0–5. A newer version gets a v0 response with
// UNSUPPORTED_VERSION and the full table, so that the client can downgrade (KIP-511). v3
// adds features. In v5 the client may name the broker it expects (KIP-1242).
func (c *conn) apiVersions(_ context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.ApiVersionsRequest)
	if req.Version > r.api.max {
		resp := kmsg.NewPtrApiVersionsResponse()
		resp.Version = 0
		resp.ErrorCode = errcode.UnsupportedVersion
		resp.ApiKeys = c.srv.advertised()
		return resp, nil
	}
	resp := req.ResponseKind().(*kmsg.ApiVersionsResponse)
	resp.FinalizedFeaturesEpoch = -1
	if req.Version >= 3 {
		accepted := c.acceptPeer(r, req)
		if !accepted && !(softwareName.MatchString(req.ClientSoftwareName) && softwareName.MatchString(req.ClientSoftwareVersion)) {
			resp.ErrorCode = errcode.InvalidRequest
			return resp, nil
		}
		c.software.Store(new(strings.Clone(req.ClientSoftwareName[:min(len(req.ClientSoftwareName), softwareBytesKept)])))
	}
	if (req.ClusterID == nil) != (req.NodeID < 0) {
		resp.ErrorCode = errcode.InvalidRequest
		return resp, nil
	}
	if c.isMisrouted(req) {
		resp.ErrorCode = errcode.RebootstrapRequired
		return resp, nil
	}
	resp.ApiKeys = c.srv.advertised()
	c.srv.addFeatures(resp)
	return resp, nil
}

// addFeatures fills in the features (KIP-584). Supported ranges start at 0 and are sent only
// from v4, because older Java clients reject that (KAFKA-17011). The cluster feature level
// only rises, so it serves as their epoch.
func (s *Server) addFeatures(resp *kmsg.ApiVersionsResponse) {
	resp.FinalizedFeaturesEpoch = int64(s.engine.FeatureLevel())
	for _, f := range []struct {
		name  string
		level int16
	}{
		{"group.version", 1},       // KIP-848
		{"share.version", 1},       // KIP-932
		{"transaction.version", 2}, // KIP-890
	} {
		if resp.Version >= 4 {
			resp.SupportedFeatures = append(resp.SupportedFeatures, kmsg.ApiVersionsResponseSupportedFeature{Name: f.name, MaxVersion: f.level})
		}
		l := kmsg.NewApiVersionsResponseFinalizedFeature()
		l.Name, l.MinVersionLevel, l.MaxVersionLevel = f.name, f.level, f.level
		resp.FinalizedFeatures = append(resp.FinalizedFeatures, l)
	}
}

// softwareName is the form of a client's name and version (KIP-511).
var softwareName = regexp.MustCompile(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`)

// isMisrouted reports whether the client expected another cluster or broker. Brokers that
// share an advertised address are interchangeable, also with those that have left.
func (c *conn) isMisrouted(req *kmsg.ApiVersionsRequest) bool {
	if req.ClusterID == nil {
		return false
	}
	cl := c.cluster()
	_, shared := c.srv.clusterAt(c.listener)
	return *req.ClusterID != cl.ID || req.NodeID != cl.Self && !shared
}

// advertised returns the version ranges for ApiVersions, sorted by key.
func (s *Server) advertised() []kmsg.ApiVersionsResponseApiKey {
	keys := make([]kmsg.ApiVersionsResponseApiKey, 0, len(s.apis))
	for _, a := range s.apis {
		k := kmsg.NewApiVersionsResponseApiKey()
		k.ApiKey, k.MinVersion, k.MaxVersion = a.key, a.advertised, a.max
		keys = append(keys, k)
	}
	slices.SortFunc(keys, func(a, b kmsg.ApiVersionsResponseApiKey) int { return int(a.ApiKey) - int(b.ApiKey) })
	return keys
}

// softwareBytesKept limits the name of the client's library that a connection keeps.
const softwareBytesKept = 100
