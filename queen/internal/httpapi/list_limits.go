package httpapi

import (
	"fmt"
	"net/http"
)

const (
	// listLengthMax limits an array or object that has no lower limit of its own.
	listLengthMax = 100_000
	// bodyElementsMax limits the elements of all lists in a body, mostly for message headers.
	bodyElementsMax = 2_000_000
	// elementBytes is the budget charged for each element, in addition to its text.
	elementBytes = 64
	// elementsPerTake is the number of elements for which budget is reserved at a time.
	elementsPerTake = 4096
)

// listLimits limits the lists that a reader decodes, and charges them to the body budget. A decoded
// element can take 20 times the memory of its text. Payloads are not decoded, so they do not count.
// Nil limits allow everything.
type listLimits struct {
	x        *exchange
	elements int
}

// checkLength is called after the element with index i was read, so that a list's own limit is
// reported first.
func (l *listLimits) checkLength(i int) error {
	if l != nil && i >= max(listLengthMax, l.x.s.cfg.PushItemsMax) {
		return &bodyError{fatal: true, code: codeTooManyItems, what: fmt.Sprintf("more than %d elements; split the request", i)}
	}
	return nil
}

// count is called for each element of an array, and of an object whose names the client chooses.
func (l *listLimits) count() error {
	if l == nil {
		return nil
	}
	l.elements++
	switch {
	case l.elements > max(bodyElementsMax, l.x.s.cfg.PushItemsMax):
		return tooManyItems(bodyElementsMax, "items, headers and other list elements in all")
	case l.elements%elementsPerTake == 0:
		return l.x.take(elementsPerTake * elementBytes)
	}
	return nil
}

const codeTooManyItems = "too_many_items"

func tooManyItems(limit int, noun string) *problem {
	return &problem{status: http.StatusRequestEntityTooLarge, word: codeTooManyItems, text: fmt.Sprintf("more than %d %s; split the request", limit, noun)}
}
