package console

import "testing"

func TestEveryPageParses(t *testing.T) {
	t.Parallel()
	pages, err := parseTemplates(embedded, "")
	if err != nil || len(pages) == 0 {
		t.Fatalf("%d pages: %v", len(pages), err)
	}
	for name, parse := range pages {
		if _, err := parse(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
