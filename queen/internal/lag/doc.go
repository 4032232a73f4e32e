// Package lag reports consumer lag and queue depth.
//
// Build a [Service] with [New] and start [Service.Run] in a goroutine. [Service.Count] and
// [Service.Lagging] cover all queues. [Service.GroupPositions] and [Service.Depth] return
// pages of partitions.
//
// Reports over all queues are computed on demand in bounded steps and shared by concurrent
// callers. If a refresh is slow, callers get the previous report and its timestamp. Large queues
// are mostly not counted at that time; see large.go.
package lag
