package console

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"queenmq/queen/queentype"
)

func TestValuesAreShownByFormat(t *testing.T) {
	t.Parallel()
	deep := strings.Repeat("[", 5000) + strings.Repeat("]", 5000)
	for _, c := range []struct{ value, format, shown string }{
		{`{"a":1.50}`, "JSON", "{\n  \"a\": 1.50\n}"},
		{deep, "text", deep},
		{"", "text", ""},
		{"é\x1b[0m\u202e", "text", `é\x1b[0m\u202e`},
		{strings.Repeat("é", valueBytes), "text", strings.Repeat("é", valueBytes/2) + "…"},
		{"\x00\xffA", "binary", "00000000  00 ff 41" + strings.Repeat(" ", 42) + "|..A|\n"},
	} {
		if v := viewMessage("t", queentype.StoredMessage{Value: []byte(c.value)}); v.Format != c.format || v.Value != c.shown {
			t.Errorf("%.40q is shown as %s %.100q", c.value, v.Format, v.Value)
		}
	}
}

func TestEverySettingReadsBackWhatItSets(t *testing.T) {
	t.Parallel()
	for _, section := range settingSections {
		for _, s := range section.Settings {
			accepted := 0
			for _, text := range append([]string{"17", "90s", "36h", "3MiB"}, s.Choices...) {
				var p queentype.OptionsPatch
				if err := s.set(&p, text); err != nil {
					continue
				}
				accepted++
				if got := s.get(new(p.Apply(queentype.QueueOptions{}, queentype.QueueOptions{}))); got != text {
					t.Errorf("%s: set %q, read %q", s.Name, text, got)
				}
			}
			if accepted == 0 {
				t.Errorf("%s accepts nothing", s.Name)
			}
		}
	}
}

func TestChartsShowRatesAndGaps(t *testing.T) {
	t.Parallel()
	got := charts([]sample{
		{at: time.Unix(0, 0)},
		{at: time.Unix(5, 0), lag: 1000, lagKnown: true},
		{at: time.Unix(10, 0), written: queentype.WriteTotals{Stored: 100}},
		{at: time.Unix(20, 0), written: queentype.WriteTotals{Stored: 400, Duplicates: 100}, lag: 1500, lagKnown: true},
	})
	for i, want := range []string{"30", "1.5k", "25"} {
		if got[i].Latest != want {
			t.Errorf("%s is %s, want %s", got[i].Title, got[i].Latest, want)
		}
	}
	if want := []chartLine{{"450,50.0", 450, 450}, {"600,25.0", 600, 600}}; !reflect.DeepEqual(got[1].Lines, want) {
		t.Errorf("lag is drawn as %v, want %v", got[1].Lines, want)
	}
}
