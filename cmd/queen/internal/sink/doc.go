// Package sink implements queen sink, which copies a topic into a PostgreSQL table or passes it to a SQL function.
//
// It pops as an ordered HTTP group. One transaction writes the rows of some records and acknowledges them with the
// SQL function sink_ack, which fails unless the lease still holds them. So the group's offsets are the only state,
// and no failure needs a recovery step: the sink returns the lease, and pops whatever is still unfinished.
//
// Brokers must not run users' triggers, so the sink has a connection of its own, with the application's role.
//
//	sink.go      the loop, and the size of its batches
//	lease.go     popping, extending and returning a batch
//	batch.go     converting a batch, and finding its bad records
//	replay.go    keeping a replayed dead letter from overwriting a newer row
//	database.go  the connection, and reading the definition of the table
//	transaction.go  writing and acknowledging records in one transaction
//	record.go    decoding keys and values
//	column.go    PostgreSQL's text for a JSON value
//	table.go     a record as a row
//	insert.go    the statement that writes rows
//	function.go  a record as an element of a function's argument
//	report.go    logging why the sink waits
package sink
