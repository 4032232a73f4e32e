package timer

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/cronexpr"
)

// cronField describes one of the five fields to the generator.
type cronField struct {
	first, size int
	names       []string
	// special returns an item that only this field has, in Queen's spelling and in the peer's.
	special func(r *rand.Rand) (ours, theirs string)
}

var cronFields = []cronField{
	{first: 0, size: 60},
	{first: 0, size: 24},
	{first: 1, size: 31, special: func(r *rand.Rand) (string, string) {
		item := []string{"L", "LW", fmt.Sprint(1+r.IntN(28), "W")}[r.IntN(3)]
		return item, item
	}},
	{first: 1, size: 12, names: strings.Fields("JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC")},
	{first: 0, size: 7, names: strings.Fields("sun mon tue wed thu fri sat"), special: func(r *rand.Rand) (string, string) {
		day, week := r.IntN(7), r.IntN(5)
		if week == 0 {
			return fmt.Sprint(day, "#L"), fmt.Sprint(day, "L")
		}
		item := fmt.Sprint(day, "#", week)
		return item, item
	}},
}

// item returns a random item of a list. The peer gets the values of a range that descends or has one value, and of a step
// that spans a whole field. It refuses such items, or reads SUN-SUN as the whole week.
func (f cronField) item(r *rand.Rand) (ours, theirs string) {
	spell := func(index int) string {
		if f.names != nil && r.IntN(2) == 0 {
			return f.names[index]
		}
		return strconv.Itoa(f.first + index)
	}
	from, to, step := r.IntN(f.size), r.IntN(f.size), 2+r.IntN(f.size-1)
	switch kind := r.IntN(5); {
	case kind == 0 && f.special != nil:
		return f.special(r)
	case kind <= 1:
		ours = spell(from)
		return ours, ours
	case kind == 2:
		ours, from, to = fmt.Sprint("*/", step), 0, f.size-1
	case kind == 3:
		ours, step = spell(from)+"-"+spell(to), 1
	default:
		ours = fmt.Sprint(spell(from), "-", spell(to), "/", step)
	}
	if from < to && step < f.size {
		return ours, ours
	}
	var values []string
	for i := 0; i <= (to-from+f.size)%f.size; i += step {
		values = append(values, strconv.Itoa(f.first+(from+i)%f.size))
	}
	return ours, strings.Join(values, ",")
}

func randomExpression(r *rand.Rand) (ours, theirs string) {
	for _, f := range cronFields {
		a, b := "*", "*"
		if r.IntN(3) > 0 {
			a, b = f.item(r)
		}
		for a != "*" && r.IntN(3) == 0 {
			c, d := f.item(r)
			a, b = a+","+c, b+","+d
		}
		ours, theirs = ours+" "+a, theirs+" "+b
	}
	return ours, theirs
}

// The peer shares no code with the library that Queen uses.
func TestCronAgreesWithAnotherLibrary(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		ours, theirs := randomExpression(r)
		peer, err := cronexpr.Parse(theirs)
		if err != nil {
			t.Fatalf("the peer refuses %q: %v", theirs, err)
		}
		at := time.Unix(1_800_000_000+r.Int64N(300_000_000), 0).UTC()
		s, err := Rule{Cron: ours}.Parse()
		if err != nil {
			if next := peer.Next(at); !next.IsZero() {
				t.Errorf("%v, but the peer fires at %v", err, next)
			}
			continue
		}
		for range 8 {
			got, want := s.Next(at, at), peer.Next(at)
			if !got.Equal(want) {
				t.Errorf("%q after %v: got %v, but the peer has %v for %q", ours, at, got, want, theirs)
				break
			}
			// Without the jump, most expressions would stay within one day.
			at = got.Add(time.Duration(r.IntN(2)*r.IntN(48)) * time.Hour)
		}
	}
}
