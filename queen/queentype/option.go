package queentype

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// Option is a row of Options. Its value is an int64, float64, bool, string or []string.
type Option struct {
	// Field is the name of the field in QueueOptions, OptionsPatch and their stored forms. An option
	// without one is kept in QueueOptions.Configs. get replaces the plain field access.
	Field string
	get   func(*QueueOptions) any

	Default       any // nil: the field's zero value
	Unit          Unit
	Min, Max      int64    // of a number, or of the length of a list
	Unlimited     bool     // Min stands for no limit
	ZeroUnlimited bool     // outside topic configs, 0 stands for Min; see Shown
	Choices       []string // of a string, or the names of false and true
	Multiple      bool     // the value lists any number of Choices, separated by commas
	Negated       bool     // the field holds the opposite of the value
	// Pattern marks a string of the form KEYWORD or KEYWORD:NAME, and describes it in OpenAPI.
	Pattern string
	check   func(string) error // of a string, or of each element of a list
	Rate    bool               // the string is a [Rate]

	Name      string // in the HTTP API; empty if it has none
	TopLevel  bool   // it goes beside "queue" instead of in "options"
	HTTPRange *Range // if it differs from Min and Max
	Help      string // Markdown, without the unit and the range

	Deletes bool // a change can make retention or compaction delete stored messages

	Section, Label string // in the console's form; empty if it is not shown

	Config       string // Kafka's topic config; empty if it has none
	BrokerConfig string // the broker config that sets the cluster-wide default, if any
	ConfigRange  *Range // if Kafka accepts more; such a value acts as Min or Max
	ConfigDoc    string
}

// Range is an inclusive range.
type Range struct{ Min, Max int64 }

// Unit is what a number counts. It is empty for a plain count.
type Unit string

// The units.
const (
	Seconds      Unit = "seconds"
	Milliseconds Unit = "milliseconds"
	Bytes        Unit = "bytes"
)

// The sections of the console's form.
const (
	SectionDedup     = "Deduplication"
	SectionStorage   = "Storage"
	SectionConsumers = "HTTP consumers"
)

// field returns the option's field in a *QueueOptions or *OptionsPatch.
func (o *Option) field(of any) reflect.Value {
	return reflect.ValueOf(of).Elem().FieldByName(o.Field)
}

// Get returns the option's value.
func (o *Option) Get(from *QueueOptions) any {
	if o.get != nil {
		return o.get(from)
	}
	switch f := o.field(from); {
	case f.CanInt():
		return f.Int()
	case f.Kind() != reflect.Bool:
		return f.Interface()
	case o.Choices == nil:
		return f.Bool() != o.Negated
	case f.Bool():
		return o.Choices[1]
	}
	return o.Choices[0]
}

// FieldCopier returns a function that copies the fields that two structs have in common, by name.
// If only the source field is a pointer, it copies the value unless the pointer is nil.
func FieldCopier[To, From any](except ...string) func(*To, *From) {
	var pairs [][2]int
	for from := range reflect.TypeFor[From]().Fields() {
		if to, ok := reflect.TypeFor[To]().FieldByName(from.Name); ok && !slices.Contains(except, from.Name) {
			pairs = append(pairs, [2]int{to.Index[0], from.Index[0]})
		}
	}
	return func(to *To, from *From) {
		target, source := reflect.ValueOf(to).Elem(), reflect.ValueOf(from).Elem()
		for _, pair := range pairs {
			t, s := target.Field(pair[0]), source.Field(pair[1])
			if t.Kind() != reflect.Pointer {
				s = reflect.Indirect(s)
			}
			if s.IsValid() {
				t.Set(s)
			}
		}
	}
}

// ConfigValue returns the option's value as the text of its topic config.
func (o *Option) ConfigValue(from *QueueOptions) string {
	switch v := o.Get(from).(type) {
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case []string:
		return strings.Join(groupNames(v), ",")
	case int64:
		if o.Field == "DedupMaxIDs" && (v == 0 || v == math.MaxInt64) { // both are stored as no limit
			return "-1"
		}
	}
	return fmt.Sprint(o.Get(from))
}

// Shown returns a number as it is written outside Kafka's topic configs.
func (o *Option) Shown(stored int64) int64 {
	if o.ZeroUnlimited {
		return ShownRetention(stored)
	}
	return stored
}

// Stored is the inverse of Shown.
func (o *Option) Stored(shown int64) int64 {
	if o.ZeroUnlimited && shown == 0 {
		return o.Min
	}
	return shown
}

// DefaultValue returns the option's value in DefaultOptions.
func (o *Option) DefaultValue() any { return o.Get(&defaultOptions) }

// Is32Bit reports whether the option is a number that PostgreSQL and Kafka hold in 32 bits.
func (o *Option) Is32Bit() bool { return o.field(&defaultOptions).Kind() == reflect.Int }

// Set adds a value of the type that Get returns to a patch. It does not validate the value.
func (o *Option) Set(p *OptionsPatch, value any) {
	text, _ := value.(string)
	switch {
	case o.Rate:
		value = normalRate(text)
	case o.Field == "CleanupCompact": // cleanup.policy has two fields
		p.CleanupCompact, p.CleanupDelete = new(strings.Contains(text, "compact")), new(strings.Contains(text, "delete"))
		return
	case o.Field == "":
		if p.Configs == nil {
			p.Configs = map[string]*string{}
		}
		p.Configs[o.Config] = &text
		return
	}
	f := o.field(p)
	f.Set(reflect.New(f.Type().Elem()))
	f = f.Elem()
	if f.Kind() == reflect.Bool && o.Choices != nil {
		value = slices.Index(o.Choices, text) == 1
	} else if enabled, ok := value.(bool); ok {
		value = enabled != o.Negated
	}
	f.Set(reflect.ValueOf(value).Convert(f.Type()))
}

// Unset removes the option from a patch, whose map of configs it changes.
func (o *Option) Unset(p *OptionsPatch) {
	delete(p.Configs, o.Config)
	if o.Field == "CleanupCompact" {
		p.CleanupDelete = nil
	}
	if o.Field != "" {
		o.field(p).SetZero()
	}
}

// In reports whether a patch sets the option.
func (o *Option) In(p *OptionsPatch) bool {
	if o.Field != "" {
		return !o.field(p).IsNil()
	}
	_, named := p.Configs[o.Config]
	return named
}

// Inherited reports whether the option has the default of a topic, built in or cluster-wide.
func (o *Option) Inherited(in *QueueOptions) bool {
	_, own := in.Configs[o.Config]
	return !own && in.Configs[ClusterDefaultPrefix+o.Config] != "" || o.Equal(in, new(TopicOptions()))
}

// Equal reports whether the option has the same value in a and b.
func (o *Option) Equal(a, b *QueueOptions) bool {
	if groups, isList := o.Get(a).([]string); isList {
		others, _ := o.Get(b).([]string)
		return slices.Equal(slices.Sorted(slices.Values(groups)), slices.Sorted(slices.Values(others)))
	}
	return o.Get(a) == o.Get(b)
}
