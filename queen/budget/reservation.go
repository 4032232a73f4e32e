package budget

// Reservation is one response's share of a budget. The zero value is empty.
type Reservation struct {
	budget *Budget
	n      int
}

// Assign adds n bytes that the caller has acquired to a, which then releases them. n may be negative.
func (b *Budget) Assign(a *Reservation, n int) {
	a.budget = b
	a.n += n
}

// Reserved returns the bytes that a holds.
func Reserved(a *Reservation) int { return a.n }

// Release frees the reserved bytes. It is idempotent.
func (a *Reservation) Release() {
	if a.n != 0 {
		a.budget.Release(int64(a.n))
		a.n = 0
	}
}

// CutWhenWanted calls cut once if the response is still being sent after 5 seconds and
// other requests are waiting for memory. cut must not block. It is never called after stop
// returns, so the connection can then be reused.
func (a *Reservation) CutWhenWanted(cut func()) (stop func()) {
	if a.budget == nil {
		return func() {}
	}
	return a.budget.CutWhenWanted(cut)
}
