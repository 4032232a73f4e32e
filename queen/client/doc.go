// Package client is a Go client for Queen's HTTP API.
//
// A [Worker] runs a function for each message of one or more queues, and a [Producer] pushes messages. Both
// batch their requests and retry them across brokers. See docs/go.md.
//
// # Single requests
//
// Apart from the bulk actions, each method of [Client] sends one request and never retries.
// The bodies are the structs of
// [queenmq/queen/api]. Optional query parameters are passed as [net/url.Values], which may be nil,
// under their names in docs/http-api.md. [Client.Do] reaches the routes that have no method.
//
// A request fails with one of these errors:
//
//   - [*Error]: the broker refused the request. With status 429 or 503, repeat the same request.
//   - [*net/url.Error]: no complete response arrived. The request may have taken effect.
//   - [ErrBadResponse]: the response is not what the route returns.
//
// Redirects with status 307 or 308 are followed to the same host name, with the same scheme and port or from http
// to https. Any other redirect is an [*Error].
//
// A push, an ack and a replay can succeed as a request while some items fail, so check each result.
//
// # Bulk actions
//
// [Client.RetryJobs], [Client.CancelJobs], [Client.ReplayAllDeadLetters] and [Client.PurgeDeadLetters] cover what matches an
// [api.Filter] when they begin. They send as many requests as that takes, and repeat one whose response is lost. With DryRun
// they only count. Pass Next of a dry run as Cursor to act on what it has counted.
//
// After an error, the result has the counts so far, and its Next continues the action. A broker that is too old for a filter
// refuses the first request, which changes nothing.
package client
