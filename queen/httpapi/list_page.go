package httpapi

import (
	"math"

	"queenmq/queen"
)

// listMax is the default and maximum number of elements in a list response.
const listMax = queen.LagPageMax

// listPage applies a request's limit and offset while a list response is built.
type listPage struct {
	filter        string
	limit, offset int
	total, shown  int // elements seen so far, and how many of them are in the page
}

// readPage parses the query parameters limit and offset, and the one named by filter.
func readPage(query, filter string) (p listPage, err error) {
	p.limit = listMax
	err = eachParam(query, func(name, v string) (err error) {
		switch name {
		case filter:
			p.filter = v
		case "limit":
			p.limit, err = number(v, 0, listMax)
		case "offset":
			p.offset, err = number(v, 0, math.MaxInt32)
		default:
			err = noSuchParam()
		}
		return err
	})
	return p, err
}

// span advances over the next n elements of the list. Of those, count elements starting at index
// from belong to the page.
func (p *listPage) span(n int) (from, count int) {
	from = max(p.offset-p.total, 0)
	p.total += n
	count = max(min(n-from, p.limit-p.shown), 0)
	p.shown += count
	return from, count
}

// next advances over one element and reports whether it belongs to the page. If so, it appends the
// separating comma, and the caller appends the element.
func (p *listPage) next(b []byte) ([]byte, bool) {
	if p.total++; p.total <= p.offset || p.shown == p.limit {
		return b, false
	}
	b = appendComma(b, p.shown)
	p.shown++
	return b, true
}

// end closes the array and the response object, adding the total number of elements.
func (p *listPage) end(b []byte) answer {
	b = append(b, `],"total":`...)
	return ok(append(appendInt(b, int64(p.total)), '}'))
}
