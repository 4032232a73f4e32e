// Package httptxn implements POST /transaction. Create a [Transactor] with [New] and pass
// pushes, acks, key-value operations and timers to [Transactor.Transact].
//
// A transaction is one SQL call, so no lock is held across a network round trip. A push
// whose id is already stored rolls everything back. A client that sets its own ids can
// therefore retry within the dedup window, and the transaction takes effect once.
package httptxn
