package console

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"queenmq/queen/parse"
	"queenmq/queen/queentype"
)

// setting is a row of the option table as a field of the settings form.
type setting struct {
	*queentype.Option
	Name, Help string
	Choices    []string // empty: free text
}

type settingSection struct {
	Title    string
	Settings []setting
}

var settingSections = []settingSection{sectionOf(queentype.SectionDedup), sectionOf(queentype.SectionStorage), sectionOf(queentype.SectionConsumers)}

func sectionOf(title string) settingSection {
	section := settingSection{Title: title}
	for _, o := range queentype.Options {
		if o.Section != title {
			continue
		}
		s := setting{o, cmp.Or(o.Name, o.Config), strings.ReplaceAll(o.Help, "`", "") + unitHints[o.Unit], o.Choices}
		if title == queentype.SectionStorage {
			s.Name = cmp.Or(o.Config, o.Name)
		}
		if o.Unlimited {
			s.Help += fmt.Sprintf(" %d is unlimited.", o.Shown(o.Min))
		}
		if _, list := o.DefaultValue().([]string); list {
			s.Help += " Separate names with commas. The default group is " + queentype.DefaultGroupName + "."
		}
		if _, flag := o.DefaultValue().(bool); flag {
			s.Choices = []string{"true", "false"}
		} else if o.Multiple {
			s.Choices = append(slices.Clone(o.Choices), strings.Join(o.Choices, ","), "")
		}
		section.Settings = append(section.Settings, s)
	}
	return section
}

var (
	unitHints     = map[queentype.Unit]string{queentype.Seconds: " Such as 90s or 1h.", queentype.Milliseconds: " Such as 30s or 7d.", queentype.Bytes: " Such as 10MB."}
	unitDurations = map[queentype.Unit]time.Duration{queentype.Seconds: time.Second, queentype.Milliseconds: time.Millisecond}
)

func (s setting) get(from *queentype.QueueOptions) string {
	v := s.Get(from)
	if _, list := v.([]string); list {
		return s.ConfigValue(from)
	}
	if s.Field == "DedupWindowSeconds" && from.WindowUnset() {
		return "" // so that a user can choose 0
	}
	n, _ := v.(int64)
	n = s.Shown(n)
	switch s.Unit {
	case queentype.Bytes:
		return queentype.FormatExact(n, byteUnits)
	case queentype.Seconds, queentype.Milliseconds:
		return queentype.FormatExact(n*unitDurations[s.Unit].Milliseconds(), queentype.MillisecondUnits)
	}
	return fmt.Sprint(v)
}

func (s setting) set(p *queentype.OptionsPatch, text string) (err error) {
	if s.Choices != nil && !slices.Contains(s.Choices, text) {
		return fmt.Errorf("must be one of %q, not %.40q", s.Choices, text)
	}
	var v any = text
	switch s.DefaultValue().(type) {
	case int64:
		var n int64
		n, err = s.parseNumber(text)
		v = s.Stored(n)
	case float64:
		v, err = strconv.ParseFloat(text, 64)
		if err != nil {
			err = fmt.Errorf("must be a number such as 2 or 1.5, not %.40q", text)
		}
	case bool:
		v = text == "true"
	case []string:
		v = queentype.ParseGroups(text)
	}
	if lower := parse.LowerPrefix(text); s.Pattern != "" && regexp.MustCompile(s.Pattern).MatchString(lower) {
		v = lower
	}
	s.Set(p, v)
	return err
}

// parseNumber requires a unit for a duration, so that "7" is not taken for a retention of 7 ms.
func (s setting) parseNumber(text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case s.Unit == queentype.Bytes:
		return parse.Size(text)
	case s.Unit != "" && err == nil && n > 0:
		return 0, fmt.Errorf("needs a unit, such as %[1]dms, %[1]ds, %[1]dh or %[1]dd", n)
	case s.Unit != "":
		return parse.DurationIn(text, unitDurations[s.Unit])
	case err != nil:
		return 0, fmt.Errorf("must be a whole number, not %.40q", text)
	}
	return n, nil
}
