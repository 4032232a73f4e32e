package catalog

import (
	"errors"
	"math"
	"reflect"
	"slices"
	"testing"

	"queenmq/queen/queentype"
	"queenmq/store"
)

func TestEveryOptionFieldHasARowAndAStoredForm(t *testing.T) {
	t.Parallel()
	rowless := []string{
		"WindowFrom", "Configs", "CleanupDelete", "Merge", "Existing", "New", "Validate", "Level", "Seen", "Preset", "FromPreset", "AsTopic", "Converting", "IgnoreStorageLimit",
		"DefaultBackoff", "DefaultDeliveries", "Intent", "Declare", "HoldChosen", "Declared", "CheckOrder", "Unordered", "KeyOrder",
		"RateStarts", "RateSeconds", "PartitionRateStarts", "PartitionRateSeconds",
	}
	structs := []reflect.Type{
		reflect.TypeFor[queentype.QueueOptions](), reflect.TypeFor[store.QueueOptions](),
		reflect.TypeFor[queentype.OptionsPatch](), reflect.TypeFor[store.QueuePatch](),
	}
	for _, s := range structs {
		for f := range s.Fields() {
			if !slices.Contains(rowless, f.Name) && !slices.ContainsFunc(queentype.Options, func(o *queentype.Option) bool { return o.Field == f.Name }) {
				t.Errorf("%v.%s has no row in Options", s, f.Name)
			}
		}
	}
	for _, o := range queentype.Options {
		if o.Field == "Order" { // see TestAnOrderIsStoredInTwoColumns
			continue
		}
		if o.Field == "MaxRate" || o.Field == "MaxRatePerPartition" { // see TestARateIsStoredInTwoColumns
			continue
		}
		var fields []reflect.StructField
		for _, s := range structs {
			if f, ok := s.FieldByName(o.Field); ok {
				fields = append(fields, f)
			} else if o.Field != "" {
				t.Fatalf("%v has no field %s", s, o.Field)
			}
		}
		if fields == nil {
			continue
		}
		if plain := fields[0].Type; fields[1].Type != plain || fields[2].Type != reflect.PointerTo(plain) || fields[3].Type != fields[2].Type {
			t.Errorf("the fields %s differ in type", o.Field)
		}
		if fields[3].Tag.Get("json") != fields[1].Tag.Get("json")+",omitempty" {
			t.Errorf("the stored fields %s differ in their column", o.Field)
		}
	}
}

func TestAnOrderIsStoredInTwoColumns(t *testing.T) {
	t.Parallel()
	for order, want := range map[string][2]bool{queentype.OrderPartition: {false, false}, queentype.OrderNone: {true, false}, queentype.OrderKey: {true, true}} {
		row, patch := optionsRow(queentype.QueueOptions{Order: order}), patchRow(queentype.OptionsPatch{Order: &order})
		if [2]bool{row.Unordered, row.KeyOrder} != want || [2]bool{*patch.Unordered, *patch.KeyOrder} != want || describeOptions(row).Order != order {
			t.Errorf("%s is stored as %+v", order, row)
		}
	}
}

func TestARateIsStoredInTwoColumns(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]struct {
		shown           string
		starts, seconds int
	}{
		"10/s": {"10/s", 10, 1}, "600 per Minute": {"600/m", 600, 60}, "5/60m": {"5/h", 5, 3600}, "100/15m": {"100/15m", 100, 900}, "7/90s": {"7/90s", 7, 90},
		"1/week": {"1/7d", 1, 604_800}, "": {}, "0": {}, "Unlimited": {},
	} {
		patch, row := patchRow(queentype.OptionsPatch{MaxRate: &text}), optionsRow(queentype.QueueOptions{MaxRatePerPartition: text})
		if *patch.RateStarts != want.starts || *patch.RateSeconds != want.seconds || row.PartitionRateStarts != want.starts || row.PartitionRateSeconds != want.seconds {
			t.Errorf("%q is stored as %d per %d s, and as %+v", text, *patch.RateStarts, *patch.RateSeconds, row)
		}
		if shown := describeOptions(row).MaxRatePerPartition; shown != want.shown {
			t.Errorf("%q is shown as %q, want %q", text, shown, want.shown)
		}
	}
	for _, text := range []string{"0/s", "10", "1/32d", "2000000000/s"} {
		options := queentype.DefaultOptions()
		options.MaxRate = text
		if err := options.Validate(); !errors.Is(err, queentype.ErrInvalidConfig) {
			t.Errorf("maxRate=%s: %v", text, err)
		}
	}
}

func TestTheStoreHasTheSameDefaults(t *testing.T) {
	t.Parallel()
	got := describeOptions(store.DefaultQueueOptions())
	got.Configs = nil
	if want := queentype.DefaultOptions(); !reflect.DeepEqual(got, want) {
		t.Errorf("the store has %+v, want %+v", got, want)
	}
}

func TestEveryOptionReadsBackAndKeepsItsRange(t *testing.T) {
	t.Parallel()
	for _, o := range queentype.Options {
		check := func(value any, want error) {
			var p queentype.OptionsPatch
			o.Set(&p, value)
			after := p.Apply(queentype.DefaultOptions(), queentype.DefaultOptions())
			if err := after.Validate(); !errors.Is(err, want) || !o.In(&p) || !reflect.DeepEqual(o.Get(&after), value) {
				t.Errorf("%s%s = %v: read %v, error %v, want %v", o.Name, o.Config, value, o.Get(&after), err, want)
			}
		}
		for _, choice := range o.Choices {
			check(choice, nil)
		}
		switch v := o.DefaultValue().(type) {
		case bool:
			check(!v, nil)
		case float64:
			check(float64(o.Max), nil)
			check(float64(o.Max)+0.1, queentype.ErrInvalidConfig)
		case []string:
			check(make([]string, o.Max), nil)
			check(make([]string, o.Max+1), queentype.ErrInvalidConfig)
		case int64:
			check(o.Min, nil)
			check(o.Max, nil)
			check(o.Min-1, queentype.ErrInvalidConfig)
			if o.Max < math.MaxInt64 {
				check(o.Max+1, queentype.ErrInvalidConfig)
			}
		}
	}
}
