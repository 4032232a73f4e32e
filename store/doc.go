// Package store is the PostgreSQL layer of Queen's engine. New programs should use package
// [queenmq/queen] instead. They need only these names from this package:
//
//   - [Config] names the database and the schema.
//   - [Migrate] creates or upgrades the schema.
//   - [Open] returns the [DB] that queen.Config takes.
//   - [DB.Close] closes its connections, after the engine is closed.
//
// Package [queenmq/queen/broker] makes these calls itself; see docs/go.md.
//
// # Design
//
// The engine decides policy, such as window and lease lengths.
// SQL functions decide what is stored, under row locks.
//
// Every write is one function call in autocommit mode, so no lock is held while waiting
// for a broker. A function locks and reads in separate statements, because a statement
// keeps the snapshot it took before it waited for a lock. Every read is one statement and
// therefore sees one snapshot.
//
// After [ErrUnavailable] or [ErrStorageFull], nothing was written. After
// [ErrOutcomeUnknown], the write may have committed, and the caller must retry the same
// call.
//
// The methods named Fast serve the common cases of a general call for many requests at once. They
// check their assumptions under the same locks, leave the same rows, and wait for no lock. They
// skip any other request, and the caller then makes the general call.
//
// The database epoch (see [Incarnation]) changes when PostgreSQL may have lost committed
// data: after a restart, failover or restore. Caches from another epoch are invalid.
//
// Each directory of schema/functions has a page on its tables, entry functions and locks.
// docs/architecture.md has the lock order.
//
// Only the engine needs the other exported names, and they can change in any release.
//
// # Statements
//
// Only this package runs statements. Callers use the methods of [DB], which have typed arguments and rows. A method
// and its types are in the file of their subject.
//
// The text of a statement is in the directory query, with parameters of the form @name. statements.go declares it
// with its kind, its pool and the action that names it in errors. The kind decides whether a call waits for the
// synchronous standby, and what a lost response means. The function query in call.go runs it.
//
// Package localpg runs embedded PostgreSQL, and package storetest gives each test a schema.
package store
