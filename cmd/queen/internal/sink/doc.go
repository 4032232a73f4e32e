// Package sink implements queen sink, which copies a topic into a PostgreSQL table or passes it to a SQL function.
//
// It pops as an ordered HTTP group. One transaction writes the rows of some records and acknowledges them with the
// SQL function sink_ack, which fails unless the lease still holds them. So the group's offsets are the only state,
// and no failure needs a recovery step: the sink returns the lease, and pops whatever is still unfinished.
//
// The table equals the result of applying each record alone, in order. Two rules keep that true for a batch:
//
//   - A batch succeeds only with that result. One statement writes it if the catalog shows that its rows cannot affect
//     each other (insert.go). Otherwise a loop runs statements for each record (loop.go).
//   - A batch that fails says nothing about its records. It is halved until one record fails alone, and only then does
//     the sink ask whose fault that is (blame.go).
//
// Brokers must not run users' triggers, so the sink has a connection of its own, with the application's role.
package sink
