package kafkawire

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/frame"
	"queenmq/queen/access"
)

// api is one row of the API table. It describes a request type.
type api struct {
	key  int16
	name string
	// advertised is the lowest version listed in ApiVersions. It is below min only for
	// Produce.
	advertised int16
	// min and max are the supported versions. As in Kafka, other versions close the
	// connection, because no response can be encoded.
	min, max int16
	// bytesMax limits the frame size.
	bytesMax int
	// decodeFactor is the most that decoding allocates per frame byte, whatever array
	// lengths the frame declares. The request reserves that much memory. FuzzRequest checks
	// the factor.
	decodeFactor int64

	// walk, if set, checks a body before it is decoded. It rejects array lengths that exceed
	// the data or a limit.
	walk func(body []byte, version int16, cfg *Config) error

	// survivesDisconnect runs the handler even if the client has disconnected. Consumers
	// often commit and leave without waiting for a response, and a dropped leave would idle
	// their partitions for a session timeout.
	survivesDisconnect bool

	// requires declares the permissions for the usual form of the request, or needs{} for
	// none. The handler enforces them, and TestRequestsNeedTheirDeclaredPermissions checks
	// that it does.
	requires needs
	// beforeLogin allows the request from a client that has not logged in.
	beforeLogin bool
	// security marks a request that is served only if Config.Access is set.
	security bool

	// groups marks a group request, which may have to be forwarded. See conn.forward.
	groups bool

	// reserve selects when memory for the response is reserved.
	reserve reserveWhen
	// responseSizes tracks recent response sizes. Index 1 is for requests that ask for all
	// topics.
	responseSizes *[2]sizeEstimate

	// handle runs in the write loop, after the previous response was written. ctx ends when
	// the client disconnects or the server stops.
	handle func(c *conn, ctx context.Context, r *request) (kmsg.Response, error)
	// start replaces handle for requests that may overlap each other. It usually runs in the
	// read loop.
	start func(c *conn, ctx context.Context, r *request) awaitResponse
}

// Frame size limits for requests without records. Decoding such a frame can allocate
// decodeFactorMax times its size, because kmsg trusts a declared array length if that many
// minimal elements could fit.
const (
	tinyFrame       = 64 << 10
	smallFrame      = 1 << 20
	mediumFrame     = 2 << 20 // about 100,000 partitions
	decodeFactorMax = 64
)

// apiTable lists the supported requests. It drives dispatch, ApiVersions and Matrix.
func apiTable(cfg Config) []api {
	tiny, small := min(tinyFrame, cfg.FrameBytesMax), min(smallFrame, cfg.FrameBytesMax)
	medium, large := min(mediumFrame, cfg.FrameBytesMax), cfg.FrameBytesMax
	rows := []api{
		// Produce is advertised from v0, although v0–2 are rejected. librdkafka before 2.11
		// would otherwise disable gzip, snappy and lz4 (KAFKA-18659).
		{key: 0, advertised: 0, min: 3, max: 13, bytesMax: cfg.ProduceBytesMax, walk: walkProduce, decodeFactor: 1, start: (*conn).produce, requires: needs{onTopic(access.Write)}},
		{key: 1, advertised: 4, min: 4, max: 18, bytesMax: large, walk: walkFetch, decodeFactor: decodeFactorMax, reserve: reserveInHandler, handle: (*conn).fetch, requires: needs{onTopic(access.Read)}},
		{key: 2, advertised: 0, min: 0, max: 11, bytesMax: medium, decodeFactor: decodeFactorMax, handle: (*conn).listOffsets, requires: needs{onTopic(access.Describe)}},
		{key: 3, advertised: 0, min: 0, max: 13, bytesMax: medium, decodeFactor: decodeFactorMax, handle: (*conn).metadata, requires: needs{onTopic(access.Describe)}},
		{key: 8, groups: true, advertised: 0, min: 0, max: 10, bytesMax: large, decodeFactor: decodeFactorMax, survivesDisconnect: true, handle: (*conn).offsetCommit, requires: needs{onGroup(access.Read), onTopic(access.Read)}},
		{key: 9, groups: true, advertised: 1, min: 1, max: 10, bytesMax: large, decodeFactor: decodeFactorMax, handle: (*conn).offsetFetch, requires: needs{onGroup(access.Describe), onTopic(access.Describe)}},
		{key: 10, advertised: 0, min: 0, max: 6, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).findCoordinator, requires: needs{onGroup(access.Describe)}},
		{key: 11, groups: true, advertised: 0, min: 0, max: 9, bytesMax: small, decodeFactor: decodeFactorMax, reserve: reserveAfterHandler, handle: (*conn).joinGroup, requires: needs{onGroup(access.Read)}},
		{key: 12, groups: true, advertised: 0, min: 0, max: 4, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).heartbeat, requires: needs{onGroup(access.Read)}},
		{key: 13, groups: true, advertised: 0, min: 0, max: 5, bytesMax: small, decodeFactor: decodeFactorMax, survivesDisconnect: true, handle: (*conn).leaveGroup, requires: needs{onGroup(access.Read)}},
		{key: 14, groups: true, advertised: 0, min: 0, max: 5, bytesMax: large, decodeFactor: decodeFactorMax, reserve: reserveAfterHandler, handle: (*conn).syncGroup, requires: needs{onGroup(access.Read)}},
		{key: 15, groups: true, advertised: 0, min: 0, max: 6, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).describeGroups, requires: needs{onGroup(access.Describe)}},
		{key: 16, advertised: 0, min: 0, max: 5, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).listGroups, requires: needs{onGroup(access.Describe)}},
		{key: 17, security: true, advertised: 0, min: 0, max: 1, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).saslHandshake, requires: needs{}, beforeLogin: true},
		{key: 18, advertised: 0, min: 0, max: 5, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).apiVersions, requires: needs{}, beforeLogin: true},
		{key: 19, advertised: 0, min: 0, max: 7, bytesMax: small, decodeFactor: decodeFactorMax, handle: (*conn).createTopics, requires: needs{onTopic(access.Create)}},
		{key: 20, advertised: 0, min: 0, max: 6, bytesMax: small, decodeFactor: decodeFactorMax, handle: (*conn).deleteTopics, requires: needs{onTopic(access.Delete)}},
		{key: 21, advertised: 0, min: 0, max: 2, bytesMax: medium, decodeFactor: decodeFactorMax, handle: (*conn).deleteRecords, requires: needs{onTopic(access.Delete)}},
		{key: 22, advertised: 0, min: 0, max: 5, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).initProducerID, requires: needs{onCluster(access.IdempotentWrite)}},
		{key: 23, advertised: 2, min: 2, max: 4, bytesMax: medium, decodeFactor: decodeFactorMax, handle: (*conn).offsetForLeaderEpoch, requires: needs{onTopic(access.Describe)}},
		{key: 24, advertised: 0, min: 0, max: 3, bytesMax: medium, decodeFactor: decodeFactorMax, handle: (*conn).addPartitionsToTxn, requires: needs{onTxnID(access.Write), onTopic(access.Write)}},
		{key: 25, advertised: 0, min: 0, max: 4, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).addOffsetsToTxn, requires: needs{onTxnID(access.Write), onGroup(access.Read)}},
		{key: 26, advertised: 0, min: 0, max: 5, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).endTxn, requires: needs{onTxnID(access.Write)}},
		{key: 27, advertised: 1, min: 1, max: 2, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).writeTxnMarkers, requires: needs{onCluster(access.Alter)}},
		{key: 28, groups: true, advertised: 0, min: 0, max: 6, bytesMax: large, decodeFactor: decodeFactorMax, handle: (*conn).txnOffsetCommit, requires: needs{onTxnID(access.Write), onGroup(access.Read), onTopic(access.Read)}},
		{key: 29, security: true, advertised: 0, min: 0, max: 3, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).describeACLs, requires: needs{onCluster(access.Describe)}},
		{key: 30, security: true, advertised: 0, min: 0, max: 3, bytesMax: medium, decodeFactor: decodeFactorMax, handle: (*conn).createACLs, requires: needs{onCluster(access.Alter)}},
		{key: 31, security: true, advertised: 0, min: 0, max: 3, bytesMax: small, decodeFactor: decodeFactorMax, handle: (*conn).deleteACLs, requires: needs{onCluster(access.Alter)}},
		{key: 32, advertised: 0, min: 0, max: 4, bytesMax: small, decodeFactor: decodeFactorMax, handle: (*conn).describeConfigs, requires: needs{onTopic(access.DescribeConfigs)}},
		{key: 33, advertised: 0, min: 0, max: 2, bytesMax: small, decodeFactor: decodeFactorMax, handle: (*conn).alterConfigs, requires: needs{onTopic(access.AlterConfigs)}},
		{key: 34, advertised: 1, min: 1, max: 2, bytesMax: medium, decodeFactor: decodeFactorMax, handle: (*conn).alterReplicaLogDirs, requires: needs{onCluster(access.Alter)}},
		{key: 35, advertised: 1, min: 1, max: 5, bytesMax: medium, decodeFactor: decodeFactorMax, handle: (*conn).describeLogDirs, requires: needs{onCluster(access.Describe)}},
		{key: 36, security: true, advertised: 0, min: 0, max: 2, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).saslAuthenticate, requires: needs{}, beforeLogin: true},
		{key: 37, advertised: 0, min: 0, max: 3, bytesMax: small, decodeFactor: decodeFactorMax, handle: (*conn).createPartitions, requires: needs{onTopic(access.Alter)}},
		{key: 38, advertised: 1, min: 1, max: 3, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).createDelegationToken, requires: needs{}},
		{key: 39, advertised: 1, min: 1, max: 2, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).renewDelegationToken, requires: needs{}},
		{key: 40, advertised: 1, min: 1, max: 2, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).expireDelegationToken, requires: needs{}},
		{key: 41, advertised: 1, min: 1, max: 3, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).describeDelegationToken, requires: needs{}},
		{key: 42, groups: true, advertised: 0, min: 0, max: 2, bytesMax: small, decodeFactor: decodeFactorMax, handle: (*conn).deleteGroups, requires: needs{onGroup(access.Delete)}},
		{key: 43, advertised: 0, min: 0, max: 2, bytesMax: medium, decodeFactor: decodeFactorMax, handle: (*conn).electLeaders, requires: needs{onCluster(access.Alter)}},
		{key: 44, advertised: 0, min: 0, max: 1, bytesMax: small, decodeFactor: decodeFactorMax, handle: (*conn).incrementalAlterConfigs, requires: needs{onTopic(access.AlterConfigs)}},
		{key: 45, advertised: 0, min: 0, max: 1, bytesMax: medium, decodeFactor: decodeFactorMax, handle: (*conn).alterPartitionReassignments, requires: needs{onCluster(access.Alter)}},
		{key: 46, advertised: 0, min: 0, max: 0, bytesMax: medium, decodeFactor: decodeFactorMax, handle: (*conn).listPartitionReassignments, requires: needs{onCluster(access.Describe)}},
		{key: 47, groups: true, advertised: 0, min: 0, max: 0, bytesMax: medium, decodeFactor: decodeFactorMax, handle: (*conn).offsetDelete, requires: needs{onGroup(access.Delete), onTopic(access.Read)}},
		{key: 48, security: true, advertised: 0, min: 0, max: 1, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).describeClientQuotas, requires: needs{onCluster(access.DescribeConfigs)}},
		{key: 49, security: true, advertised: 0, min: 0, max: 1, bytesMax: small, decodeFactor: decodeFactorMax, handle: (*conn).alterClientQuotas, requires: needs{onCluster(access.AlterConfigs)}},
		{key: 50, security: true, advertised: 0, min: 0, max: 0, bytesMax: small, decodeFactor: decodeFactorMax, handle: (*conn).describeUserSCRAMCredentials, requires: needs{onCluster(access.Describe)}},
		{key: 51, security: true, advertised: 0, min: 0, max: 0, bytesMax: small, decodeFactor: decodeFactorMax, survivesDisconnect: true, handle: (*conn).alterUserSCRAMCredentials, requires: needs{onCluster(access.Alter)}},
		{key: 60, advertised: 0, min: 0, max: 2, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).describeCluster, requires: needs{}},
		{key: 61, advertised: 0, min: 0, max: 0, bytesMax: medium, decodeFactor: decodeFactorMax, handle: (*conn).describeProducers, requires: needs{onTopic(access.Read)}},
		{key: 65, advertised: 0, min: 0, max: 0, bytesMax: small, decodeFactor: decodeFactorMax, handle: (*conn).describeTransactions, requires: needs{onTxnID(access.Describe)}},
		{key: 66, advertised: 0, min: 0, max: 2, bytesMax: small, decodeFactor: decodeFactorMax, handle: (*conn).listTransactions, requires: needs{onTxnID(access.Describe)}},
		{key: 68, groups: true, advertised: 0, min: 0, max: 1, bytesMax: small, decodeFactor: decodeFactorMax, survivesDisconnect: true, handle: (*conn).consumerGroupHeartbeat, requires: needs{onGroup(access.Read), onTopic(access.Describe)}},
		{key: 69, groups: true, advertised: 0, min: 0, max: 1, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).consumerGroupDescribe, requires: needs{onGroup(access.Describe)}},
		{key: 74, advertised: 0, min: 0, max: 1, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).listConfigResources, requires: needs{onCluster(access.DescribeConfigs)}},
		{key: 75, advertised: 0, min: 0, max: 0, bytesMax: medium, decodeFactor: decodeFactorMax, handle: (*conn).describeTopicPartitions, requires: needs{onTopic(access.Describe)}},
		{key: 76, groups: true, advertised: 1, min: 1, max: 1, bytesMax: small, decodeFactor: decodeFactorMax, survivesDisconnect: true, handle: (*conn).shareGroupHeartbeat, requires: needs{onGroup(access.Read), onTopic(access.Describe)}},
		{key: 77, groups: true, advertised: 1, min: 1, max: 1, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).shareGroupDescribe, requires: needs{onGroup(access.Describe)}},
		{key: 78, advertised: 1, min: 1, max: 2, bytesMax: small, decodeFactor: decodeFactorMax, reserve: reserveInHandler, handle: (*conn).shareFetch, requires: needs{onGroup(access.Read), onTopic(access.Read)}},
		{key: 79, advertised: 1, min: 1, max: 2, bytesMax: small, decodeFactor: decodeFactorMax, survivesDisconnect: true, handle: (*conn).shareAcknowledge, requires: needs{onGroup(access.Read), onTopic(access.Read)}},
		{key: 90, groups: true, advertised: 0, min: 0, max: 1, bytesMax: small, decodeFactor: decodeFactorMax, handle: (*conn).describeShareGroupOffsets, requires: needs{onGroup(access.Describe), onTopic(access.Describe)}},
		{key: 91, groups: true, advertised: 0, min: 0, max: 0, bytesMax: small, decodeFactor: decodeFactorMax, handle: (*conn).alterShareGroupOffsets, requires: needs{onGroup(access.Read), onTopic(access.Read)}},
		{key: 92, groups: true, advertised: 0, min: 0, max: 0, bytesMax: tiny, decodeFactor: decodeFactorMax, handle: (*conn).deleteShareGroupOffsets, requires: needs{onGroup(access.Delete), onTopic(access.Read)}},
	}
	for i := range rows {
		rows[i].name, rows[i].responseSizes = kmsg.NameForKey(rows[i].key), new([2]sizeEstimate)
	}
	return rows
}

// lookup returns the API of a frame and checks the frame's version and size.
func (s *Server) lookup(p frame.Prefix) (*api, error) {
	a := s.apis[p.Key]
	switch {
	case a == nil:
		return nil, frame.Errorf("request key %d is not supported", p.Key)
	case int(p.Size) > a.bytesMax:
		return nil, frame.Errorf("%s frame of %d bytes is above its limit of %d; the client must send smaller requests", a.name, p.Size, a.bytesMax)
	case a.key == int16(kmsg.ApiVersions) && p.Version > a.max:
		return a, nil // the response lists the supported versions (KIP-511)
	case p.Version < a.min || p.Version > a.max:
		return nil, frame.Errorf("%s version %d is not supported, only %s", a.name, p.Version, a.versions())
	}
	return a, nil
}

// responseSize returns the size estimate for responses to requests like body.
func (a *api) responseSize(body kmsg.Request) *sizeEstimate {
	all := false
	switch req := body.(type) {
	case *kmsg.MetadataRequest:
		all = listsAll(req)
	case *kmsg.OffsetFetchRequest:
		all = req.Version < 8 && req.Topics == nil || slices.ContainsFunc(req.Groups, func(g kmsg.OffsetFetchRequestGroup) bool { return g.Topics == nil })
	case *kmsg.DescribeShareGroupOffsetsRequest:
		all = slices.ContainsFunc(req.Groups, func(g kmsg.DescribeShareGroupOffsetsRequestGroup) bool { return g.Topics == nil })
	}
	if all {
		return &a.responseSizes[1]
	}
	return &a.responseSizes[0]
}

func (a *api) versions() string {
	return strconv.Itoa(int(a.min)) + "–" + strconv.Itoa(int(a.max))
}

// decode turns the bytes after the prefix into a request that aliases them.
func (a *api) decode(p frame.Prefix, buf []byte, cfg *Config) (*request, error) {
	r := &request{api: a, version: p.Version, size: int(p.Size), correlationID: p.CorrelationID, body: kmsg.RequestForKey(a.key)}
	r.body.SetVersion(p.Version)
	if p.Version > a.max {
		return r, nil // a newer ApiVersions request, whose header format is unknown
	}
	clientID, body, err := frame.ParseHeader(buf, r.body.IsFlexible())
	if err != nil {
		return nil, err
	}
	if clientID != nil {
		r.clientID = *clientID
	}
	if a.walk != nil {
		if err := a.walk(body, p.Version, cfg); err != nil {
			return nil, err
		}
	}
	if err := r.body.ReadFrom(body); err != nil {
		return nil, frame.Errorf("%s version %d cannot be decoded: %v", a.name, p.Version, err)
	}
	return r, a.checkElements(r.body, r.size)
}

// matrixColumns is the number of requests per row of Matrix.
const matrixColumns = 3

// Matrix returns the supported requests and versions as a Markdown table.
func Matrix() string {
	var b strings.Builder
	b.WriteString(strings.Repeat("| key | request | versions ", matrixColumns) + "|\n")
	b.WriteString(strings.Repeat("|---:|---|---", matrixColumns) + "|\n")
	for apis := range slices.Chunk(apiTable(Config{}.withDefaults()), matrixColumns) {
		for _, a := range apis {
			fmt.Fprintf(&b, "| %d | %s | %s ", a.key, a.name, a.versions())
			if a.advertised != a.min {
				fmt.Fprintf(&b, "(advertised from %d) ", a.advertised)
			}
		}
		b.WriteString(strings.Repeat("| | | ", matrixColumns-len(apis)) + "|\n")
	}
	return b.String()
}
