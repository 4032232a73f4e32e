// Package receipt finishes the jobs that applications have completed in their own transactions, if their workers do not
// acknowledge them, and deletes old receipts. Create a [Service] with [New] and start [Service.Tasks].
//
// That at most one attempt commits does not depend on this package. The page of the schema's subject receipts has the design.
package receipt
