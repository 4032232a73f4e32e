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
// from the loop in readOrWait (read.go). The loop registers a [Waiter], reads
// once more so that no write is missed, and blocks until a wake-up, MaxWait, cancellation
// or shutdown. It holds no database connection while it waits. The function filled decides
// whether a response that is cut at a byte limit has enough.
//
// A write on this broker wakes the fetch right after the commit. A write on another broker
// is found by [Reader.Run] (poller.go), which polls the watermarks of all watched
// partitions in one query. The same loop reads the feed of each queue that has waiting pops
// (feed.go). [Reader.Hint] makes it poll the written partitions at once (poller.go).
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
//
// # The cache
//
// A [Cache] holds recently committed segments. After a commit, the writer calls [Cache.Add] and then [Waiters.Wake].
// To enable the disk tier, assign [NewDiskCache] to Cache.Disk and start its Run method in a goroutine.
//
// Only committed segments are cached, and they are immutable. A miss never means that an
// offset does not exist. A segment is served only in the database epoch in which it was
// added, because a failover or restore may have lost it. Invalidation covers both tiers.
// Add never waits for the disk.
//
// Only the tail of a log is cached. Caching older reads would let one scan of a large log
// evict the segments that all other consumers need.
//
// # Hints
//
// A [Notifier] tells other brokers about writes with PostgreSQL's NOTIFY, so that they poll only the
// partitions that were written. A hint follows the commit, and may be lost. It makes the receiver poll at once, and the
// poll decides what was written. A single broker neither sends nor listens.
//
// Kafka clients produce and fetch at a partition's leader, so most writes concern no other broker. Those are
// collected for longer. See notify_backlog.go for the rule, and notify_message.go for the format.
package reader
