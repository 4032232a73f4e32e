package console

import (
	"math"
	"strconv"
	"strings"
	"time"

	"queenmq/queen/parse"
)

// pageSize is the number of rows in a list.
const pageSize = 50

// pager is the position in a list. It shows the rows from From to before To.
type pager struct {
	From, To, Total int
	Previous, Next  string // URLs; empty at the ends
}

// First returns the number of the first row shown, counted from 1.
func (p pager) First() int { return p.From + 1 }

// pager reads a page number from a parameter. A number past the end selects the last page.
func (r *request) pager(param string, total int) pager {
	last := max((total+pageSize-1)/pageSize, 1)
	page, _ := strconv.Atoi(r.Get(param))
	page = min(max(page, 1), last)
	p := pager{From: (page - 1) * pageSize, To: min(page*pageSize, total), Total: total}
	if page > 1 {
		p.Previous = r.Here(param, page-1, "cursor", "")
	}
	if page < last {
		p.Next = r.Here(param, page+1, "cursor", "")
	}
	return p
}

// list is one page of rows.
type list[T any] struct {
	Rows  []T
	Pager pager
}

func paginate[T any](r *request, param string, all []T) list[T] {
	p := r.pager(param, len(all))
	return list[T]{all[p.From:p.To], p}
}

// searched reports whether text matches the search box, ignoring case.
func (r *request) searched(text string) bool {
	return strings.Contains(strings.ToLower(text), strings.ToLower(strings.TrimSpace(r.Get("q"))))
}

// offsetParam accepts the thousands separators that pages show.
func (r *request) offsetParam(name string) (int64, error) {
	n, err := strconv.ParseInt(strings.ReplaceAll(strings.TrimSpace(r.Get(name)), ",", ""), 10, 64)
	if err != nil || n < 0 {
		return 0, badInput("the offset must be a whole number of 0 or more, not %.40q", r.Get(name))
	}
	return n, nil
}

// numberParam reads a version or a schema id. what names it in the error.
func (r *request) numberParam(name, what string) (int32, error) {
	n, err := strconv.ParseInt(strings.TrimSpace(r.Get(name)), 10, 32)
	if err != nil || n < 1 {
		return 0, badInput("the %s must be a whole number from 1 to %d, not %.40q", what, math.MaxInt32, r.Get(name))
	}
	return int32(n), nil
}

// timeParam returns no time before 1970, because the engine gives those special meanings.
func (r *request) timeParam(name string) (time.Time, error) {
	t, err := parse.Time(strings.TrimSpace(r.Get(name)), time.Now())
	if err != nil {
		return t, badInput("the time %v", err)
	}
	return time.UnixMilli(max(t.UnixMilli(), 0)), nil
}
