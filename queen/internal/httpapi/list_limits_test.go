//go:build long

package httpapi

import (
	"strings"
	"testing"
)

func TestListsWithoutTheirOwnLimitHaveOne(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	list := func(element string, n int) string { return strings.Repeat(element+",", n-1) + element }
	item := func(headers int) string {
		return `{"queue":"q","payload":1,"headers":{` + list(`"":""`, headers) + `}}`
	}
	for request, want := range map[string]string{
		`POST transaction {"requiredLeases":[` + list(`""`, listLengthMax+1) + `]}`: "requiredLeases: more than 100000 elements",
		`POST push {"items":[` + item(listLengthMax+1) + `]}`:                       "items[0].headers: more than 100000 elements",
		`POST push {"items":[` + list(item(1000), bodyElementsMax/1000) + `]}`:      "more than 2000000 items, headers",
	} {
		if got := s.send("", request, 413); !strings.Contains(got, want) || !strings.Contains(got, codeTooManyItems) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	// A payload is not decoded, so its lists are not limited.
	s.send("", `POST push {"items":[{"queue":"q","payload":[`+list("1", listLengthMax+1)+`]}]}`, 200)
}
