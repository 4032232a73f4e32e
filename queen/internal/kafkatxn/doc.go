// Package kafkatxn coordinates Kafka transactions. Create a [TxnCoordinator] with [New] and start
// [TxnCoordinator.Tasks], which abort overdue transactions. A producer calls [TxnCoordinator.InitTxnProducer], adds
// partitions and offsets, appends through the writer, and calls [TxnCoordinator.EndTxn].
//
// The service keeps no state, so any broker can serve any transaction. To end a transaction
// or fence a producer, it reads the id's row, chooses a transition with a pure function, and
// makes one SQL call that applies it only if the row is unchanged. That commit holds all
// markers, the offsets and the new state, so a transaction is never half finished.
//
// Under transaction version 2 (KIP-890) each transaction has its own producer epoch, which
// refuses delayed requests. Under version 1, delayed SQL calls are refused by the serial,
// which counts the transactions of an id.
package kafkatxn
