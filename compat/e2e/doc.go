// Package e2e tests Queen's guarantees beyond Kafka's against the queen binary: deduplication, one
// log behind both listeners, limits and restarts. The tests that wait for a killed or frozen broker
// to be replaced have the build tag long.
package e2e
