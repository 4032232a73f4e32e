// Package bench generates load for a broker or for PostgreSQL itself. Build one or two
// [Side] values (a workload and its target), pass them to [Run] with a [Plan], and print
// the outcome with a [Report].
//
// It is for Queen's own packages, and may change in any release.
//
// Two sides run in alternating rounds, in the order A B B A A B, so that changes in
// machine load affect both. Each pair of rounds gives a ratio, and the result is the median
// ratio. Every report includes the hardware and settings it was measured with.
//
// Most workloads are closed-loop: clients limit their requests in flight, so the latency
// is that of a saturated system. [E2E] is open-loop: it sends on a fixed schedule and
// measures latency from each record's scheduled time.
package bench
