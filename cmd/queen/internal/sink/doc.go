// Package sink implements queen sink, which copies a topic into a PostgreSQL table or passes it to a SQL function.
//
// It pops as an ordered HTTP group. One transaction writes the rows of some records and acknowledges them with the
// SQL function sink_ack, which fails unless the lease still holds them. So the group's offsets are the only state,
// and no failure needs a recovery step: the sink returns the lease, and pops whatever is still unfinished.
//
// Brokers must not run users' triggers, so the sink has a connection of its own, with the application's role.
package sink
