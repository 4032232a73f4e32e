// Package queentype defines the requests, results, errors and limits of the engine, and the table of queue options.
// Match errors with errors.Is.
//
// Package queen has aliases of the types that a program needs to push, pop and acknowledge. Only those are promised.
package queentype
