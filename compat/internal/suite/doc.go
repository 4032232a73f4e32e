// Package suite holds the cases of the Kafka compatibility suite, which package compat publishes.
// It exports the helpers that the other tests under compat use.
package suite
