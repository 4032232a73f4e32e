// Package offsetstopic fills __consumer_offsets for the tools that read it, such as Burrow. The topic is
// only a copy: the tables keep the offsets and the members, and a commit never writes to it.
//
// A broker fills the topic only while one of its own clients reads it. Each round reads the topic to
// its end, compares it with the tables, and appends the difference. The log is therefore the only state,
// and a round repairs whatever a crash, a restore or a deletion has left.
//
// Several brokers may have readers. They write as one idempotent producer, and each round asks for that
// producer's sequence number before it reads the tables. PostgreSQL refuses the append if another broker has
// written since, so an older offset never follows a newer one.
package offsetstopic
