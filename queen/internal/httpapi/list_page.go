package httpapi

import (
	"math"
	"strings"

	"queenmq/queen/queentype"
)

// listMax is the default and maximum number of elements in a list response.
const listMax = queentype.LagPageMax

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

// pageOf returns the page's part of the elements whose name contains the filter.
func pageOf[T any](p *listPage, all []T, name func(*T) string) []T {
	var page []T
	for i := range all {
		if !strings.Contains(name(&all[i]), p.filter) {
			continue
		}
		if _, count := p.span(1); count == 1 {
			page = append(page, all[i])
		}
	}
	return page
}
