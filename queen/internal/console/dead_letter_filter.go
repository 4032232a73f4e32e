package console

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"queenmq/queen/queentype"
)

// letterSearchTime limits one search for text, so that it ends within the request timeout.
const letterSearchTime = 10 * time.Second

// matchesMax limits the matches of one search for text. A form lists their ids.
const matchesMax = 500

// letterFilter narrows a topic's dead letters. Empty fields match everything.
type letterFilter struct {
	pageFilter
	Text  string
	Start int // the number of dead letters that a search for Text skips
}

func (r *request) letterFilter(use queentype.FilterUse) (letterFilter, error) {
	filter, err := r.pageFilter(use)
	return letterFilter{filter, strings.TrimSpace(r.Get("q")), r.rowParam("start")}, err
}

// rowParam reads a number of rows to skip.
func (r *request) rowParam(name string) int {
	n, _ := strconv.ParseInt(r.Get(name), 10, 32)
	return max(int(n), 0)
}

// Active reports whether the filter can hide dead letters.
func (f letterFilter) Active() bool { return f.Group != "" || f.Narrows() || f.Text != "" }

// Link returns the URL of a page or an action with this filter, without the proxy's prefix.
func (f letterFilter) Link(page string, pairs ...any) string {
	if f.Start > 0 {
		pairs = append(pairs, "start", f.Start)
	}
	return f.pageFilter.Link(page, append(pairs, "q", f.Text)...)
}

// query leaves out Text, which the engine cannot filter by.
func (f letterFilter) query() queentype.DeadQuery {
	q := queentype.DeadQuery{Queue: f.Topic, Filter: f.Filter}
	if f.Group != "" {
		q.Group = new(engineGroup(f.Group))
	}
	return q
}

// details describes the filter in a confirmation.
func (f letterFilter) details() []string {
	if f.Text == "" {
		return f.pageFilter.details()
	}
	return append(f.pageFilter.details(), "Text: "+excerpt([]byte(f.Text), fieldBytes))
}

// letterPage is one page of the dead letters that match a filter.
type letterPage struct {
	list[deadLetterRow]

	// The remaining fields are set by a search for text.
	Matching string // the ids of the matches on all pages, separated by spaces
	Searched pager  // the dead letters that were searched
}

// letterPage reads the page that starts at a row. Large messages shorten a page, so pages are
// addressed by row, not by number.
func (r *request) letterPage(f letterFilter, skip int) (page letterPage, _ error) {
	q := f.query()
	if f.Text != "" {
		q.Skip, q.Limit = f.Start, matchesMax
		found, err := r.caller.SearchDeadLetters(r.ctx, q, f.Text, r.decodeForSearch, letterSearchTime)
		if err != nil {
			return page, err
		}
		page.Searched = pager{From: f.Start, To: found.Next, Total: found.Total}
		if f.Start > 0 {
			page.Searched.Previous = r.Here("start", "", "skip", "")
		}
		if found.Next < found.Total {
			page.Searched.Next = r.Here("start", found.Next, "skip", "")
		}
		if len(found.IDs) == 0 {
			return page, nil // to the engine, no ids means all
		}
		q.IDs, page.Matching = found.IDs, strings.Trim(fmt.Sprint(found.IDs), "[]")
	}
	q.Skip, q.Limit = skip, pageSize
	letters, total, err := r.caller.DeadLetters(r.ctx, q)
	page.Pager = pager{From: skip, To: skip + len(letters), Total: total}
	if skip > 0 {
		page.Pager.Previous = r.Here("skip", max(skip-pageSize, 0))
	}
	if page.Pager.To < total {
		page.Pager.Next = r.Here("skip", page.Pager.To)
	}
	for _, l := range letters {
		page.Rows = append(page.Rows, r.viewDeadLetter(l))
	}
	return page, err
}
