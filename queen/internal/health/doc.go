// Package health decides a broker's one health state, and fences the writes of a broker that the cluster has dropped.
// [Machine] is pure: it takes the time and the facts, and a [Watch] supplies both.
//
// A broker judges itself only in comparison with the others. Trouble that all of them share, such as an
// outage of PostgreSQL or a busy machine, makes none of them degraded or cut off, because clients have nowhere
// better to go. Only a pause of its own process needs no comparison.
//
// # Terms
//
// A term is a period in which a broker was never cut off. Once a term has ended, its clients may have retried
// their requests at another broker and gone on, so running those requests would put old writes after newer ones.
// Three checks prevent that:
//
//   - A listener runs no request from a connection of an earlier term.
//   - The engine sends no write that it accepted in an earlier term.
//   - PostgreSQL refuses a write that was already on its way, by the deadline that [Watch.Fence] gave it.
//
// The same deadline also ends before the write's client is told to retry. See [SendBy].
package health
