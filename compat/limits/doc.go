// Package limits sends requests with oversized lists to a broker whose memory is capped. The
// requests are generated from the OpenAPI document and from ApiVersions, so a new list is covered
// without a new test. Another test reads the lists whose rows can be large. The tests need Linux and
// the build tag long.
package limits
