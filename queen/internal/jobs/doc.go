// Package jobs finds, lists, retries and cancels single messages for a group, and pauses and converts groups.
//
// Build a [Service] with [New], and start [Service.Task]. It caches nothing. The broker only turns an id
// into an offset (find.go). SQL then decides the job's state, and checks it again under the group's lock
// before any change.
package jobs
