// Package storagelimit keeps Queen's tables within --max-storage.
//
// Build a [Guard] with [New] and run its [Guard.Tasks]. Each service that accepts new data from a client calls
// [Guard.Admit] first. Work that only moves or deletes data never asks.
//
// Every broker measures the tables itself, and admits only a part of the free space before it measures again. So no
// producer can outrun the measurement, and no broker waits for another. The broker whose limit applies also stores its
// results in the table storage_limit, where queen.push and monitoring read them.
package storagelimit
