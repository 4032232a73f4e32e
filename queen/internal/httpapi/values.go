package httpapi

import (
	"bytes"
	"strconv"
	"strings"
	"time"
	"unicode"

	"queenmq/queen/parse"
)

// This file connects package parse to query parameters and JSON fields.

// invalidValue turns an error of package parse into a 400 about the current field.
func invalidValue(err error) error {
	if err == nil {
		return nil
	}
	return refuse("", "%s", err)
}

func truth(v string) (bool, error) {
	b, err := parse.Bool(v)
	return b, invalidValue(err)
}

func keyword[T ~string](v string, choices ...T) (T, error) {
	choice, err := parse.Keyword(v, choices...)
	return choice, invalidValue(err)
}

// timeOf parses a time. Relative times refer to this broker's clock.
func timeOf(v string) (time.Time, error) {
	t, err := parse.Time(v, time.Now())
	return t, invalidValue(err)
}

// unit converts text such as "7d" or "1GB" to the number that a field counts.
type unit func(string) (int64, error)

func inSeconds(v string) (int64, error) { return parse.DurationIn(v, time.Second) }
func inMillis(v string) (int64, error)  { return parse.DurationIn(v, time.Millisecond) }
func inBytes(v string) (int64, error)   { return parse.Size(v) }

// amount parses a number from lo to hi that may be written with a unit.
func amount[T int | int64](v string, in unit, lo, hi T) (T, error) {
	n, err := in(v)
	switch {
	case err != nil:
		return 0, refuse("", "must be a whole number, or %s", strings.TrimPrefix(err.Error(), "must be "))
	case n < int64(lo) || n > int64(hi):
		return 0, refuse("", "must be a whole number from %d to %d, but is %d", lo, hi, n)
	}
	return T(n), nil
}

// amount reads an integer from lo to hi, or a string with a unit.
func (r *reader) amount(in unit, lo, hi int64) (int64, error) {
	if r.next() != '"' {
		return r.integer(lo, hi)
	}
	v, err := r.str()
	if err != nil {
		return 0, err
	}
	if !bytes.ContainsFunc(v, unicode.IsLetter) {
		return 0, refuse("", "must be a whole number without quotes, or a string with a unit")
	}
	return amount(string(v), in, lo, hi)
}

// float reads a number that may have a fraction.
func (r *reader) float() (float64, error) {
	if c := r.next(); c != '-' && c-'0' > 9 {
		return 0, r.mistyped("a number")
	}
	v, err := r.raw()
	if err != nil {
		return 0, err
	}
	f, _ := strconv.ParseFloat(string(v), 64) // an overflow gives an infinity, which is outside every range
	return f, nil
}

// keyword reads one of the choices, in any case.
func (r *reader) keyword(choices ...string) (string, error) {
	if r.next() != '"' {
		return "", r.mistyped("one of the strings " + strings.Join(choices, ", "))
	}
	v, err := r.str()
	if err != nil {
		return "", err
	}
	return keyword(string(v), choices...)
}

// identifier reads a string, or an integer of any size as its decimal text. Fractions and
// exponents are rejected: the sender has probably rounded the number already.
func (r *reader) identifier() ([]byte, error) {
	const want = "a string or an integer"
	switch c := r.next(); {
	case c == '"':
		return r.str()
	case c != '-' && c-'0' > 9:
		return nil, r.mistyped(want)
	}
	v, err := r.raw()
	if bytes.ContainsAny(v, ".eE") {
		return nil, refuse("", "must be %s; a number with a fraction or an exponent has no single spelling, so quote it", want)
	}
	return v, err
}

// optionalIdentifier is like identifier, but reads null as "".
func (r *reader) optionalIdentifier() (string, error) {
	null := r.skipNull()
	if null {
		return "", nil
	}
	v, err := r.identifier()
	return string(v), err
}

// timestamp reads a time as a string, or as a number of epoch milliseconds.
func (r *reader) timestamp() (time.Time, error) {
	v, err := r.identifier()
	if err != nil {
		return time.Time{}, err
	}
	return timeOf(string(v))
}
