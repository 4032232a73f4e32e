// Package httpapi serves Queen's HTTP API on top of a [queen.Engine].
//
//	server := httpapi.New(httpapi.Config{Logger: logger}, engine)
//	go server.Serve(listener)
//	defer server.Shutdown(ctx)
//
// To mount the API in another HTTP server, use [Server.Handler]. The routes are
// described in docs/http-api.md and at GET /api/v1/openapi.json.
//
// The package only translates; queue semantics live in the engine, and administrative
// rules in package admin. A request is
// matched against the route table, checked against the browser rules and authorized.
// Its body is read under a shared memory budget. The handler then parses the body,
// calls the engine and encodes the response. One table maps engine errors to HTTP
// statuses and error codes.
//
// Administrative responses are the structs of [queenmq/queen/api], written with
// encoding/json. Responses on the message path (push, pop, ack, fetch, transactions,
// leases, timers, key-value, changed partitions) and all that carry a payload are
// written by hand.
//
// # Guarantees
//
//   - Payloads are never re-encoded: consumers get the bytes that were pushed.
//   - A response gives the outcome of each item, or says that it is unknown.
//   - An unknown or unsupported field, parameter or option is rejected by name.
//   - A request returns its share of the memory budget however it ends.
//
// docs/contributing/recipes.md has the steps to add a route.
package httpapi
