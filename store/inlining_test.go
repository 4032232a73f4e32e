package store

import (
	"regexp"
	"strings"
	"testing"
)

// PostgreSQL does not inline a set-returning function that has a subquery among its arguments. It then plans the function's
// query again for each call of the outer statement, which takes several times as long as running it.
func TestNoSubqueryKeepsAFunctionFromBeingInlined(t *testing.T) {
	t.Parallel()
	texts, inlined := functionSources(), []string{}
	for name, text := range texts {
		if regexp.MustCompile(`(?s)RETURNS (TABLE|SETOF).*\nLANGUAGE sql`).MatchString(text) {
			inlined = append(inlined, name, functionSet.Name(name)) // statements have the installed names
		}
	}
	for name, s := range sqlTexts {
		texts["statement "+name] = s.text
	}
	call := regexp.MustCompile(`\b(` + strings.Join(inlined, "|") + `)\(`)
	calls := map[bool]int{} // by whether a statement makes them
	for name, text := range texts {
		text = sqlComment.ReplaceAllString(text, "")
		for _, at := range call.FindAllStringIndex(text, -1) {
			calls[strings.HasPrefix(name, "statement ")]++
			if found := text[at[0]:closingParenthesis(text, at[1])]; strings.Contains(found, "SELECT") {
				t.Errorf("%s: join the subquery instead of passing it: %s", name, found)
			}
		}
	}
	if calls[true] == 0 || calls[false] <= len(inlined)/2 { // each definition counts too
		t.Errorf("found %d calls in statements and %d in functions", calls[true], calls[false])
	}
}

// closingParenthesis returns the position after the parenthesis that closes the one before from.
func closingParenthesis(text string, from int) int {
	for depth := 1; depth > 0; from++ {
		switch text[from] {
		case '(':
			depth++
		case ')':
			depth--
		}
	}
	return from
}
