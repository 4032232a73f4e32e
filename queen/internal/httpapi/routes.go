package httpapi

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// route is one row of the route table.
type route struct {
	method string
	// path is matched segment by segment, before unescaping. A variable such as {queue} matches one
	// whole segment, so %2F can be part of a name. Paths are never cleaned or redirected.
	path string
	body bodyKind
	// query selects how query parameters are handled.
	query queryKind
	// tail makes the last variable match the rest of the path, including slashes.
	tail bool
	// safe marks a read-only route. It also serves HEAD, and accepts cross-origin requests.
	safe bool
	// probe marks a health check. It reveals no data, so the browser rules do not apply.
	probe bool
	needs requirement
	// quota names the quota that the route counts against, if Config.Quotas is set.
	quota  string
	handle func(*Server, *exchange) (response, error)
}

type bodyKind int

const (
	noBody            bodyKind = iota
	smallBody                  // up to Config.BodyBytesMax
	largeBody                  // up to Config.PushBytesMax
	pushedBody                 // like largeBody, but read into a pooled buffer (scratch.go)
	optionalBody               // like smallBody, but may be absent
	optionalLargeBody          // like largeBody, but may be absent
)

type queryKind int

const (
	noQuery  queryKind = iota // any parameter is rejected by name
	ownQuery                  // the handler parses the parameters
	anyQuery                  // ignored, because probes and scrapers add their own
)

// routes is the route table. The first match wins. Each route is also described in openapi/operations.go.
var routes = []route{
	{method: "POST", path: "/api/v1/push", body: pushedBody, needs: producing, quota: access.ProducerByteRate, handle: (*Server).push},
	{method: "GET", path: "/api/v1/pop/queue/{queue}", query: ownQuery, needs: consuming, quota: access.ConsumerByteRate, handle: (*Server).pop},
	{method: "POST", path: "/api/v1/pop/queue/{queue}", body: optionalLargeBody, query: ownQuery, needs: consuming, quota: access.ConsumerByteRate, handle: (*Server).pop},
	{method: "GET", path: "/api/v1/pop/queue/{queue}/partition/{partition}", query: ownQuery, needs: consuming, quota: access.ConsumerByteRate, handle: (*Server).pop},
	{method: "POST", path: "/api/v1/pop/queue/{queue}/partition/{partition}", body: optionalLargeBody, query: ownQuery, needs: consuming, quota: access.ConsumerByteRate, handle: (*Server).pop},
	{method: "GET", path: "/api/v1/pop", query: ownQuery, needs: consuming, quota: access.ConsumerByteRate, handle: (*Server).pop},
	{method: "POST", path: "/api/v1/pop", body: optionalLargeBody, query: ownQuery, needs: consuming, quota: access.ConsumerByteRate, handle: (*Server).pop},
	{method: "POST", path: "/api/v1/lease/{lease}/extend", body: optionalBody, needs: consuming, handle: (*Server).extendLease},
	{method: "POST", path: "/api/v1/ack", body: largeBody, needs: consuming, handle: (*Server).ack},
	{method: "POST", path: "/api/v1/ack/batch", body: largeBody, needs: consuming, handle: (*Server).ackBatch},
	{method: "POST", path: "/api/v1/fetch", body: smallBody, needs: inHandler("read queue"), quota: access.ConsumerByteRate, handle: (*Server).fetch},
	{method: "POST", path: "/api/v1/transaction", body: largeBody, needs: inHandler("as for each of its parts"), handle: (*Server).transaction},
	{method: "POST", path: "/api/v1/timers", body: largeBody, needs: producing, quota: access.ProducerByteRate, handle: (*Server).timers},
	{method: "GET", path: "/api/v1/timers", query: ownQuery, safe: true, needs: listingQueues, handle: (*Server).listTimerQueues},
	{method: "GET", path: "/api/v1/timers/{queue}", query: ownQuery, safe: true, needs: allowedTo(admin.ReadQueue), handle: (*Server).listTimers},
	{method: "GET", path: "/api/v1/timers/{queue}/{timerKey}", tail: true, safe: true, needs: allowedTo(admin.ReadQueue), handle: (*Server).getTimer},
	{method: "DELETE", path: "/api/v1/timers/{queue}/{timerKey}", tail: true, query: ownQuery, needs: inHandler("write queue, or for a delayed job, read queue and read group"), handle: (*Server).deleteTimer},
	{method: "POST", path: "/api/v1/partitions/changed", body: smallBody, needs: inHandler("describe queue"), handle: (*Server).changed},
	{method: "POST", path: "/api/v1/kv", body: largeBody, needs: usingKV, handle: (*Server).kv},
	{method: "GET", path: "/api/v1/kv/{ns}/{key}", tail: true, safe: true, needs: usingKV, handle: (*Server).getKV},
	{method: "PUT", path: "/api/v1/kv/{ns}/{key}", tail: true, body: largeBody, needs: usingKV, handle: (*Server).putKV},
	{method: "POST", path: "/api/v1/kv/{ns}/{key}", tail: true, body: largeBody, needs: usingKV, handle: (*Server).postKV},
	{method: "DELETE", path: "/api/v1/kv/{ns}/{key}", tail: true, query: ownQuery, needs: usingKV, handle: (*Server).deleteKV},
	{method: "POST", path: "/api/v1/configure", body: smallBody, needs: inHandler("alter-configs queue; create it if new"), handle: (*Server).configure},
	{method: "GET", path: "/api/v1/resources/queues", query: ownQuery, safe: true, needs: listingQueues, handle: (*Server).listQueues},
	{method: "GET", path: "/api/v1/resources/queues/{queue}", safe: true, needs: allowedTo(admin.DescribeQueue), handle: (*Server).getQueue},
	{method: "DELETE", path: "/api/v1/resources/queues/{queue}", needs: allowedTo(admin.DeleteQueue), handle: (*Server).deleteQueue},
	{method: "GET", path: "/api/v1/resources/queues/{queue}/partitions", query: ownQuery, safe: true, needs: allowedTo(admin.DescribeQueue), handle: (*Server).listPartitions},
	{method: "GET", path: "/api/v1/resources/queues/{queue}/depth", query: ownQuery, safe: true, needs: inHandler("describe queue; describe group if named"), handle: (*Server).depth},
	{method: "GET", path: "/api/v1/resources/queues/{queue}/inbound", safe: true, needs: allowedTo(admin.DescribeQueue), handle: (*Server).inbound},
	{method: "GET", path: "/api/v1/resources/queues/{queue}/ids", query: ownQuery, safe: true, needs: allowedTo(admin.ReadQueue), handle: (*Server).findID},
	{method: "POST", path: "/api/v1/resources/queues/{queue}", body: optionalBody, needs: inHandler("create queue"), handle: (*Server).createTopic},
	{method: "POST", path: "/api/v1/resources/queues/{queue}/partitions", body: smallBody, needs: allowedTo(admin.AddPartitions), handle: (*Server).growTopic},
	{method: "GET", path: "/api/v1/resources/queues/{queue}/configs", safe: true, needs: allowedTo(admin.DescribeQueueConfigs), handle: (*Server).topicConfigs},
	{method: "POST", path: "/api/v1/resources/queues/{queue}/configs", body: smallBody, needs: allowedTo(admin.AlterQueueConfigs), handle: (*Server).topicConfigs},
	{method: "GET", path: "/api/v1/resources/queues/{queue}/offsets", query: ownQuery, safe: true, needs: allowedTo(admin.DescribeQueue), handle: (*Server).offsetsByTime},
	{method: "POST", path: "/api/v1/resources/queues/{queue}/purge", body: optionalBody, needs: allowedTo(admin.DeleteQueue), handle: (*Server).purge},
	{method: "GET", path: "/api/v1/resources/partitions", query: ownQuery, safe: true, needs: listingQueues, handle: (*Server).allPartitions},
	{method: "GET", path: "/api/v1/resources/overview", safe: true, needs: allowedTo(admin.DescribeCluster), handle: (*Server).overview},
	{method: "GET", path: "/api/v1/resources/namespaces", query: ownQuery, safe: true, needs: listingQueues, handle: (*Server).namespaces},
	{method: "GET", path: "/api/v1/resources/tasks", query: ownQuery, safe: true, needs: listingQueues, handle: (*Server).tasks},
	{method: "GET", path: "/api/v1/status", safe: true, needs: allowedTo(admin.DescribeCluster), handle: (*Server).overview},
	{method: "GET", path: "/api/v1/status/queues", query: ownQuery, safe: true, needs: allowedTo(admin.DescribeCluster), handle: (*Server).queueTotals},
	{method: "GET", path: "/api/v1/status/queues/{queue}", query: ownQuery, safe: true, needs: allowedTo(admin.DescribeQueue), handle: (*Server).queueStatus},
	{method: "POST", path: "/api/v1/stats/refresh", body: optionalBody, needs: allowedTo(admin.DescribeCluster), handle: (*Server).refresh},
	{method: "GET", path: "/api/v1/messages", query: ownQuery, safe: true, needs: browsing, quota: access.ConsumerByteRate, handle: (*Server).browse},
	{method: "GET", path: "/api/v1/messages/{partition}/{message}", tail: true, safe: true, needs: inHandler("read queue"), quota: access.ConsumerByteRate, handle: (*Server).getMessage},
	{method: "DELETE", path: "/api/v1/messages/{partition}/{message}", tail: true, needs: purging, handle: (*Server).deleteMessage},
	{method: "POST", path: "/api/v1/messages/{partition}/{message}/retry", body: optionalBody, needs: replaying, handle: (*Server).retryMessage},
	{method: "GET", path: "/api/v1/jobs/{queue}", query: ownQuery, safe: true, needs: consuming, handle: (*Server).listJobs},
	{method: "GET", path: "/api/v1/jobs/{queue}/{id}", query: ownQuery, safe: true, needs: consuming, handle: (*Server).getJob},
	{method: "POST", path: "/api/v1/jobs/{queue}/{id}/retry", body: optionalBody, query: ownQuery, needs: inHandler("read queue; read group; write queue for a dead letter"), handle: (*Server).retryJob},
	{method: "POST", path: "/api/v1/jobs/{queue}/{id}/cancel", body: optionalBody, query: ownQuery, needs: inHandler("read queue; read group"), handle: (*Server).cancelJob},
	{method: "GET", path: "/api/v1/dlq", query: ownQuery, safe: true, needs: inHandler("read queue; read group of each dead letter"), quota: access.ConsumerByteRate, handle: (*Server).listDLQ},
	{method: "DELETE", path: "/api/v1/dlq", query: ownQuery, needs: purging, handle: (*Server).purgeDLQ},
	{method: "POST", path: "/api/v1/dlq/replay", body: smallBody, needs: replaying, handle: (*Server).replayDLQ},
	{method: "GET", path: "/api/v1/consumer-groups", query: ownQuery, safe: true, needs: listingGroups, handle: (*Server).listGroups},
	// This must precede {group}. A group named "lagging" is reached as %6Cagging.
	{method: "GET", path: "/api/v1/consumer-groups/lagging", query: ownQuery, safe: true, needs: listingGroups, handle: (*Server).lagging},
	{method: "GET", path: "/api/v1/consumer-groups/{group}", query: ownQuery, safe: true, needs: allowedTo(admin.DescribeGroup), handle: (*Server).describeGroup},
	{method: "GET", path: "/api/v1/consumer-groups/{group}/members", safe: true, needs: allowedTo(admin.DescribeGroup), handle: (*Server).groupMembers},
	{method: "GET", path: "/api/v1/consumer-groups/{group}/configs", safe: true, needs: allowedTo(admin.DescribeGroupConfigs), handle: (*Server).groupConfigs},
	{method: "POST", path: "/api/v1/consumer-groups/{group}/configs", body: smallBody, needs: allowedTo(admin.AlterGroupConfigs), handle: (*Server).alterGroupConfigs},
	{method: "DELETE", path: "/api/v1/consumer-groups/{group}", query: ownQuery, needs: allowedTo(admin.DeleteGroup), handle: (*Server).deleteGroup},
	{method: "DELETE", path: "/api/v1/consumer-groups/{group}/queues/{queue}", query: ownQuery, needs: allowedTo(admin.DeleteOffsets), handle: (*Server).deleteGroup},
	{method: "POST", path: "/api/v1/consumer-groups/{group}/subscription", body: smallBody, needs: requirement{action: admin.SetSubscription, inHandler: "read each of its queues"}, handle: (*Server).setSubscription},
	{method: "POST", path: "/api/v1/consumer-groups/{group}/queues/{queue}/seek", body: smallBody, needs: allowedTo(admin.SeekGroup), handle: (*Server).seekGroup},
	{method: "POST", path: "/api/v1/consumer-groups/{group}/queues/{queue}/retry-jobs", body: optionalBody, needs: inHandler("read queue; read group; write queue for a dead letter"), handle: changeJobs(queentype.JobAction{})},
	{method: "POST", path: "/api/v1/consumer-groups/{group}/queues/{queue}/cancel-jobs", body: optionalBody, needs: consuming, handle: changeJobs(queentype.JobAction{Cancel: true})},
	{method: "POST", path: "/api/v1/consumer-groups/{group}/queues/{queue}/retry-held", body: optionalBody, needs: consuming, handle: changeJobs(queentype.JobAction{State: queentype.JobHeld})},
	{method: "POST", path: "/api/v1/consumer-groups/{group}/queues/{queue}/cancel-held", body: optionalBody, needs: consuming, handle: changeJobs(queentype.JobAction{State: queentype.JobHeld, Cancel: true})},
	{method: "POST", path: "/api/v1/consumer-groups/{group}/queues/{queue}/pause", body: optionalBody, needs: allowedTo(admin.SeekGroup), handle: (*Server).pauseGroup},
	{method: "POST", path: "/api/v1/consumer-groups/{group}/queues/{queue}/resume", body: optionalBody, needs: allowedTo(admin.SeekGroup), handle: (*Server).resumeGroup},
	{method: "POST", path: "/api/v1/consumer-groups/{group}/queues/{queue}/convert", body: optionalBody, needs: allowedTo(admin.SeekGroup), handle: (*Server).convertGroup},
	{method: "GET", path: "/api/v1/mirror", safe: true, needs: listingGroups, handle: (*Server).mirrorStatus},
	{method: "GET", path: "/api/v1/mirror/topics/{queue}", safe: true, needs: inHandler("describe queue, or alter cluster"), handle: (*Server).getMirror},
	{method: "GET", path: "/api/v1/mirror/topics/{queue}/batches", query: ownQuery, safe: true, needs: allowedTo(admin.Mirror), handle: (*Server).mirrorBatches},
	{method: "POST", path: "/api/v1/mirror/topics/{queue}", body: smallBody, needs: allowedTo(admin.Mirror), handle: (*Server).syncMirror},
	{method: "POST", path: "/api/v1/mirror/topics/{queue}/promote", body: optionalLargeBody, needs: allowedTo(admin.Mirror), handle: (*Server).promoteMirror},
	{method: "POST", path: "/api/v1/mirror/import", body: largeBody, needs: allowedTo(admin.Mirror), quota: access.ProducerByteRate, handle: (*Server).importBatches},
	{method: "POST", path: "/api/v1/mirror/groups", body: largeBody, needs: allowedTo(admin.Mirror), handle: (*Server).mirrorOffsets},
	{method: "POST", path: "/api/v1/mirror/transactions", body: largeBody, needs: allowedTo(admin.Mirror), handle: (*Server).mirrorTransactions},
	{method: "POST", path: "/api/v1/mirror/report", body: largeBody, needs: allowedTo(admin.Mirror), handle: (*Server).reportMirrors},
	{method: "POST", path: "/api/v1/sinks/start", body: smallBody, needs: consuming, handle: (*Server).startSink},
	{method: "POST", path: "/api/v1/sinks/order", body: smallBody, needs: consuming, handle: (*Server).sinkOrder},
	{method: "POST", path: "/api/v1/sinks/report", body: smallBody, needs: inHandler("read queue; read group if named"), handle: (*Server).reportSink},
	{method: "GET", path: "/api/v1/users", safe: true, needs: allowedTo(admin.DescribeCluster), handle: (*Server).listUsers},
	{method: "POST", path: "/api/v1/users", body: smallBody, needs: allowedTo(admin.AlterAccess), handle: (*Server).createUser},
	{method: "PATCH", path: "/api/v1/users/{user}", body: smallBody, needs: allowedTo(admin.AlterAccess), handle: (*Server).updateUser},
	{method: "DELETE", path: "/api/v1/users/{user}", needs: allowedTo(admin.AlterAccess), handle: (*Server).deleteUser},
	{method: "GET", path: "/api/v1/acls", query: ownQuery, safe: true, needs: allowedTo(admin.DescribeCluster), handle: (*Server).listACLs},
	{method: "POST", path: "/api/v1/acls", body: smallBody, needs: allowedTo(admin.AlterAccess), handle: (*Server).createACLs},
	{method: "POST", path: "/api/v1/acls/delete", body: smallBody, needs: allowedTo(admin.AlterAccess), handle: (*Server).deleteACLs},
	{method: "GET", path: "/api/v1/acls/check", query: ownQuery, safe: true, needs: allowedTo(admin.DescribeCluster), handle: (*Server).checkACL},
	{method: "GET", path: "/api/v1/quotas", safe: true, needs: allowedTo(admin.DescribeQuotas), handle: (*Server).listQuotas},
	{method: "POST", path: "/api/v1/quotas", body: smallBody, needs: allowedTo(admin.AlterQuotas), handle: (*Server).alterQuotas},
	{method: "GET", path: "/api/v1/openapi.json", safe: true, needs: requirement{public: true}, handle: (*Server).openapi},
	{method: "GET", path: "/health", query: anyQuery, safe: true, probe: true, needs: healthCheck, handle: (*Server).health},
	{method: "GET", path: "/livez", query: anyQuery, safe: true, probe: true, needs: healthCheck, handle: (*Server).livez},
	{method: "GET", path: "/readyz", query: anyQuery, safe: true, probe: true, needs: healthCheck, handle: (*Server).readyz},
	{method: "GET", path: "/status", query: anyQuery, safe: true, needs: allowedTo(admin.DescribeCluster), handle: (*Server).status},
	{method: "GET", path: "/metrics", query: anyQuery, safe: true, needs: scraping, handle: (*Server).prometheus},
	{method: "GET", path: "/metrics/prometheus", query: anyQuery, safe: true, needs: scraping, handle: (*Server).prometheus},
}

// paths holds each route's path, split into segments.
var paths = func() [][]string {
	cut := make([][]string, len(routes))
	for i, r := range routes {
		cut[i] = strings.Split(r.path, "/")
	}
	return cut
}()

// names holds the unescaped path variables of a request.
type names struct{ queue, partition, group, lease, message, ns, key, user string }

// match returns the route for a request. If the path exists but not for this method, the problem is
// a 405 that lists the allowed methods.
func match(method, escapedPath string) (*route, names, *problem) {
	var allowed []string
	segments := strings.Split(escapedPath, "/")
	for i := range routes {
		r := &routes[i]
		n, ok, err := match1(paths[i], segments, r.tail)
		switch {
		case !ok:
			continue
		case err != nil:
			return nil, names{}, badRequest("bad_path", "the path has invalid percent-encoding")
		case r.method == method || r.safe && method == http.MethodHead:
			return r, n, nil
		}
		allowed = append(allowed, r.method)
		if r.safe {
			allowed = append(allowed, http.MethodHead)
		}
	}
	if allowed == nil {
		return nil, names{}, &problem{status: http.StatusNotFound, word: "no_such_route", text: "no such route; see GET /api/v1/openapi.json"}
	}
	slices.Sort(allowed)
	allow := strings.Join(allowed, ", ")
	return nil, names{}, &problem{
		status: http.StatusMethodNotAllowed, word: "method_not_allowed",
		text: "method not allowed; this path accepts " + allow, allow: allow,
	}
}

// eachParam calls set for each query parameter, in name order. It rejects repeated parameters, and
// prefixes a *bodyError from set with the parameter's name.
func eachParam(query string, set func(name, v string) error) error {
	values, err := url.ParseQuery(query)
	if err != nil {
		return badRequest("bad_query", "the query string has invalid percent-encoding or an unescaped semicolon")
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if len(values[name]) > 1 {
			return under(show([]byte(name)), refuse("", "is given twice"))
		}
		if err := set(name, values[name][0]); err != nil {
			return under(show([]byte(name)), err)
		}
	}
	return nil
}

// noSuchParam returns the error for an unknown query parameter.
func noSuchParam() error { return refuse("unknown_parameter", notKnown) }

// refuseQuery returns an error that names a query parameter, if there is any.
func refuseQuery(query string) error {
	return eachParam(query, func(string, string) error { return noSuchParam() })
}

func match1(pattern, segments []string, tail bool) (n names, ok bool, err error) {
	if tail && len(segments) > len(pattern) {
		last := len(pattern) - 1
		segments = append(segments[:last:last], strings.Join(segments[last:], "/"))
	}
	if len(pattern) != len(segments) {
		return names{}, false, nil
	}
	for i, p := range pattern {
		if p == segments[i] {
			continue
		}
		if segments[i] == "" || !strings.HasPrefix(p, "{") {
			return names{}, false, nil
		}
		v, e := url.PathUnescape(segments[i])
		if e != nil {
			err = e
		}
		switch p {
		case "{queue}":
			n.queue = v
		case "{group}":
			n.group = groupOf(v)
		case "{partition}":
			n.partition = v
		case "{message}":
			n.message = v
		case "{lease}":
			n.lease = v
		case "{user}":
			n.user = v
		case "{ns}":
			n.ns = v
		default:
			n.key = v
		}
	}
	return n, true, err
}

// notKnown is the error text for an unknown JSON field or query parameter.
const notKnown = "is not recognized; see GET /api/v1/openapi.json"
