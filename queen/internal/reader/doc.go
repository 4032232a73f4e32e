// Package reader serves fetches and offset lookups.
//
// Create a [Reader] with [New] and run [Reader.Run] in a goroutine. [Reader.Read] returns
// record batches for Kafka clients, and each result must be released. [Reader.Fetch]
// returns decoded messages for the HTTP API. Both try the memory cache, then the disk
// cache, then PostgreSQL.
//
// # Where a fetch waits
//
// A fetch with fewer than MinBytes available waits in [Reader.Await] (wait.go), called
// from the loop in readOrWait (read.go). The loop registers a [logcache.Waiter], reads
// once more so that no write is missed, and blocks until a wake-up, MaxWait, cancellation
// or shutdown. It holds no database connection while it waits. The function filled decides
// whether a response that is cut at a byte limit has enough.
//
// A write on this broker wakes the fetch right after the commit. A write on another broker
// is found by [Reader.Run] (poller.go), which polls the watermarks of all watched
// partitions in one query. The same loop reads the feed of each queue that has waiting pops
// (feed.go). [Reader.Hint] makes it poll the written partitions at once (hints.go).
//
// A read with a session (session.go) leaves its waiter registered, so that the next one needs only
// the partitions that have changed.
//
// A fetch can also wait for memory, for up to 10 seconds, in [ResponseBudget.Reserve].
//
// # Guarantees
//
// Only committed records are returned. Only PostgreSQL decides that an offset is out of
// range, and only a primary that can commit decides that it is beyond the end. A cached log
// end is trusted only while its partition is polled. Records deleted by another broker may
// be served until their partition's next poll, or for Config.WatchFor if polls fail. A corrupt segment
// fails only its own partition.
package reader
