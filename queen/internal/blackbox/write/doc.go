// Package write tests the services that append to the log, through a whole engine: the writer,
// transactions, keys, timers, the outbox and mirrors. Each file is named after its service.
package write
