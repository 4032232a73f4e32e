// Package deliverymodel tests two brokers against a model of the manual's rules for delivery. It has
// no code besides its tests.
//
// Each sequence mixes pushes, pops, acks, seeks, deletions and retention, one at a time and without
// faults. The model does not predict which partition a pop chooses. It checks every response, and
// finally drains every group. The variant "turns" also checks that no partition is served twice while
// another waits.
//
// TestIDsFollowTheModel adds the rules for deduplication. Its subtest "jobs" runs the same operations
// with ids that recur. Its subtest "topic" has others: Kafka producers and transactions, mirrors,
// compaction and the passing of time. Each sequence uses two of three brokers, whose dedup caches
// are on, off and too small.
//
// TestJobCommandsFollowTheModel mixes cancellations, retries, pauses, extensions, lease limits and rates into each of
// those kinds of sequence, and gives some acks a result. After each step it compares the jobs that the broker describes with the model.
//
// TestKeysAndHoldsFollowTheModel adds order by key and onLastFailure=hold to those. keys_model_test.go has their rules.
//
// TestWorkersFollowTheModel starts groups of every kind beside a backlog, with and without workerGroups. workers_test.go has its rules.
//
// TestCompletionsFollowTheModel adds workers that complete jobs in SQL, and the sweep that finishes those jobs. Their transactions
// stay open across other steps, some with an old snapshot. complete_model_test.go has its rules.
//
// Only in TestForwardedRequestsFollowTheModel does one broker forward to the other. Elsewhere the routers have
// no links, as during a failure.
//
// The seed is fixed. To try more sequences:
//
//	go test -tags long ./queen/internal/deliverymodel -timeout 1h -rapid.checks 500 -rapid.seed 7
package deliverymodel
