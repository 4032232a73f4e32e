package store

// WorkerWarning is a queue whose deletion of completed jobs needs attention.
type WorkerWarning struct {
	Queue string
	// Reason is "unnamed" if the queue waits for the default group, but only Groups read it. It is
	// "late" if the queue keeps jobs because Groups, its workers, started after them.
	Reason string
	Groups []string // an empty name is the default group
}
