// Package cluster registers this broker and decides which broker coordinates each consumer
// group.
//
// Call [Open] at startup, run [Registry.Task], and call [Registry.Resign] at
// shutdown. [Registry.Cluster] lists the live brokers and [Registry.Coordinator] finds a
// group's coordinator. Neither queries PostgreSQL.
//
// # Guarantees
//
// Each group hashes to one of a fixed number of slots. Slots are assigned to live brokers
// by rendezvous hashing, so a broker that joins or leaves moves only its own share. A slot
// is never taken from a live broker: the owner hands it over.
//
// An engine without an address is the exception, because no client can be directed to it. It
// owns slots only while no live broker has an address, and such a broker takes them at once.
// For all other purposes it counts as a broker.
//
// A broker owns its slots while its heartbeat is fresh. PostgreSQL measures that from the
// heartbeat's arrival. The broker measures from before it sent the heartbeat, so it stops
// coordinating before another broker can take over. A write that arrives late anyway is
// rejected by its [store.Fence].
package cluster
