package admin

import (
	"context"
	"time"

	"queenmq/queen/queentype"
)

// searchedAtOnce is the number of dead letters that a search reads with one call.
const searchedAtOnce = 200

// DeadLetterMatches is the result of a search.
type DeadLetterMatches struct {
	IDs   []int64 // oldest first
	Next  int     // the Skip that continues the search; Total or more at the end
	Total int     // dead letters that the query selects, with or without the text
}

// SearchDeadLetters finds the dead letters of q that have the text in their reason, id, key, value
// or headers, ignoring case. It starts at q.Skip. It stops after q.Limit matches or the time limit,
// because each message must be decoded. decode may be nil.
func (c Caller) SearchDeadLetters(ctx context.Context, q queentype.DeadQuery, text string, decode Decoder, timeLimit time.Duration) (DeadLetterMatches, error) {
	found := DeadLetterMatches{Next: q.Skip}
	if err := c.restrict(ctx, ReadQueue, &q); err != nil {
		return found, err
	}
	wanted := newSearchText(text)
	page := q
	page.Limit, page.SkipCount = searchedAtOnce, false
	for deadline := time.Now().Add(timeLimit); ; {
		letters, total, err := c.engine.DeadLetters(ctx, page)
		if err != nil {
			return found, err
		}
		if !page.SkipCount {
			found.Total = total
		}
		for _, l := range letters {
			found.Next++
			if wanted.in([]byte(l.Reason)) || wanted.inMessage(ctx, &l.Message, decode) {
				found.IDs = append(found.IDs, l.ID)
				if len(found.IDs) == q.Limit {
					return found, nil
				}
			}
			if !time.Now().Before(deadline) {
				return found, nil
			}
		}
		if len(letters) == 0 { // the rest was purged meanwhile
			found.Total = min(found.Total, found.Next)
		}
		if found.Next >= found.Total {
			return found, nil
		}
		// Only the first page skips and counts, which both read other dead letters.
		page.AfterID, page.Skip, page.SkipCount = letters[len(letters)-1].ID, 0, true
	}
}
