// Package fetchsession implements incremental fetch sessions (KIP-227).
//
// Call [Cache.Begin] with each Fetch request, read the partitions that [Plan.Select]
// lists, pass the results to [Plan.Finish], and always call [Plan.End].
//
// A session stores the partitions of a consumer, so requests and responses carry only
// changes. It may be dropped at any time: the client then sends a full fetch.
//
//	id    epoch     effect                        response
//	0     -1        no session                    all partitions
//	x     -1        close x                       all partitions
//	any   0         close it, create a session    all partitions, new id (0 if the cache is full)
//	x     1, 2, …   continue x                    changed partitions
//
// Unlike in Apache Kafka, a session has at most one request in flight. A second request
// gets INVALID_FETCH_SESSION_EPOCH. Closing or replacing the session ends the waiting
// request with FETCH_SESSION_ID_NOT_FOUND. Without this rule, many tiny requests could
// each wait on every partition of a session and exhaust queen.Config.WaitersMax. Real
// clients are unaffected, because they need a response to build the next request.
package fetchsession
