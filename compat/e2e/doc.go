// Package e2e tests Queen's guarantees beyond Kafka's against the queen binary: deduplication, one
// log behind both listeners, limits and restarts. All tests need the build tag long.
package e2e
