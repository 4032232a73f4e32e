package budget

// Page limits the bytes of one page of a list whose rows have no small limit. It is not safe for
// concurrent use. A Page with only Limit set reserves nothing.
type Page struct {
	Limit int
	// Used is the size of the rows so far, which the caller adds. It may exceed Limit, because a page
	// always has its first row.
	Used int

	budget  *Budget
	granted int
	keep    *Reservation // may be nil
}

// RowOverhead stands for the fields of a row that have a fixed size.
const RowOverhead = 128

// NewPage returns a page of up to limit bytes. It takes over the granted bytes, which the caller has acquired.
//
// The page stays reserved in keep after it is built, unless that is nil. The owner of keep releases it when the
// response is sent, and builds one page at a time.
func (b *Budget) NewPage(granted, limit int, keep *Reservation) *Page {
	return &Page{Limit: limit, budget: b, granted: granted, keep: keep}
}

// Full reports whether the page takes no further row.
func (p *Page) Full() bool { return p.Used > 0 && p.Used >= p.Limit }

// Rows returns how many rows of up to rowBytesMax to read next. It is at least 1.
func (p *Page) Rows(rowBytesMax int) int { return max(1, (p.Limit-p.Used)/rowBytesMax) }

// Close frees the memory for building the page. Its reservation keeps enough for the
// rows and their encoding. Call it exactly once.
func (p *Page) Close() {
	if p.budget == nil {
		return
	}
	kept := 0
	if p.keep != nil {
		kept = 2 * p.Used
		p.budget.Assign(p.keep, kept)
	}
	p.budget.Release(int64(p.granted - kept))
}

// TextSize returns about the length of a text in JSON, where a control character takes six bytes.
func TextSize[S string | []byte](text S) int {
	n := len(text)
	for i := range len(text) {
		switch c := text[i]; {
		case c < ' ' || c == 0x7f:
			n += len(`\u0000`) - 1
		case c == '"' || c == '\\':
			n++
		}
	}
	return n
}
