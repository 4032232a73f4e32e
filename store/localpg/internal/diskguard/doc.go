// Package diskguard keeps embedded PostgreSQL from filling its disk, because PostgreSQL crashes
// when it cannot write WAL. Start the server with [Setting], and call [Guard.Run].
//
// A poll alone would be outrun by a fast producer. So while space is low, the guard publishes the
// WAL position up to which work may proceed: tables grow by about as much as the WAL does.
// Triggers enforce that limit for every broker and SQL client (store/schema/0018_disk_guard.sql).
package diskguard
