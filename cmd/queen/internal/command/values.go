package command

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"queenmq/cmd/queen/internal/secret"
	"queenmq/queen/parse"
)

// normalizer rewrites a value as a person typed it into the form that kong decodes.
type normalizer func(string) (string, error)

// normalizerFor selects the parser of a flag or an argument by its declaration:
//
//	time.Duration          7d, 90 seconds
//	bool                   true, yes, on, 1 and their opposites, in any case
//	enum:"..."             any case
//	placeholder:"BYTES"    1GB, 64KiB
//	placeholder:"LIMIT"    the same, or unlimited, which becomes -1
//	a name ending in -mb   the same, converted to MiB
//	address:"url"          a base URL or HOST:PORT
//	address:"SCHEME,..."   HOST:PORT, or a URL with one of these schemes
func normalizerFor(v *kong.Value) normalizer {
	t := v.Target.Type()
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch address := v.Tag.Get("address"); {
	case t == reflect.TypeFor[time.Duration]():
		return func(s string) (string, error) {
			d, err := parse.Duration(s)
			return d.String(), err
		}
	case t.Kind() == reflect.Bool:
		return func(s string) (string, error) {
			b, err := parse.Bool(s)
			return strconv.FormatBool(b), err
		}
	case v.Enum != "":
		return eachItem(func(s string) (string, error) {
			if choice, err := parse.Keyword(s, v.EnumSlice()...); err == nil {
				return choice, nil
			}
			return s, nil // kong rejects it later, unless a flag overrides the variable
		})
	case v.Tag.PlaceHolder == "BYTES" && t.Kind() == reflect.Slice:
		return eachItem(sizeIn(1))
	case v.Tag.PlaceHolder == "BYTES":
		return sizeIn(1)
	case v.Tag.PlaceHolder == "LIMIT":
		return sizeOrUnlimited
	case strings.HasSuffix(v.Name, "-mb"):
		return sizeIn(1 << 20)
	case address == "url":
		return func(s string) (string, error) {
			if base, err := parse.BaseURL(s); err == nil {
				return base, nil
			}
			return s, nil // the command's Validate rejects it, unless a flag overrides the variable
		}
	case address != "":
		return eachItem(func(s string) (string, error) { return parse.HostPort(s, strings.Split(address, ",")...) })
	}
	return func(s string) (string, error) { return s, nil }
}

func sizeIn(unit int64) normalizer {
	return func(s string) (string, error) {
		if _, err := strconv.ParseInt(s, 0, 64); err == nil { // kong also takes 0x400 and 1_024
			return s, nil
		}
		n, err := parse.SizeIn(s, unit)
		return strconv.FormatInt(n, 10), err
	}
}

// sizeOrUnlimited refuses 0, which some programs take for no limit and others for nothing.
func sizeOrUnlimited(s string) (string, error) {
	if _, err := parse.Keyword(s, "unlimited"); err == nil {
		return "-1", nil
	}
	size, err := sizeIn(1)(s)
	if err == nil && size == "0" {
		err = errors.New("the size must not be 0")
	}
	if err != nil {
		return "", fmt.Errorf("%w; for no limit, write unlimited", err)
	}
	return size, nil
}

// eachItem applies a normalizer to the items of a comma-separated list.
func eachItem(normalize normalizer) normalizer {
	return func(s string) (_ string, err error) {
		items := strings.Split(s, ",")
		for i, item := range items {
			if item == "" {
				continue
			}
			items[i], err = normalize(item)
			if err != nil {
				return "", err
			}
		}
		return strings.Join(items, ","), nil
	}
}

// negative matches the start of a value such as -3 or -1h. No flag starts with a digit.
var negative = regexp.MustCompile(`^-\d`)

// valueMapper normalizes a value before kong's own mapper decodes it.
type valueMapper struct {
	inner     kong.Mapper
	normalize normalizer
	isBool    bool
}

func (m valueMapper) IsBool() bool { return m.isBool }

func (m valueMapper) Decode(ctx *kong.DecodeContext, target reflect.Value) error {
	next := ctx.Scan.Peek()
	text, isText := next.Value.(string)
	if !m.isBool && negative.MatchString(text) {
		next.Type = kong.FlagValueToken
	}
	if isText && (next.Type == kong.FlagValueToken || !m.isBool && next.IsValue()) {
		if secret.In(text) && !takesPassword(ctx.Value) {
			return errMisplacedURL
		}
		normal, err := m.normalize(text)
		if err != nil {
			return err
		}
		ctx.Scan.Pop()
		ctx.Scan.PushTyped(normal, kong.FlagValueToken)
	}
	return m.inner.Decode(ctx, target)
}

// useSharedParsers installs a valueMapper on every flag and argument of a grammar.
func useSharedParsers(k *kong.Kong) error {
	err := kong.Visit(k.Model, func(node kong.Visitable, next kong.Next) error {
		if v, ok := node.(*kong.Value); ok {
			v.Mapper = valueMapper{inner: v.Mapper, normalize: normalizerFor(v), isBool: v.IsBool()}
		}
		return next(nil)
	})
	if err != nil {
		return fmt.Errorf("install value parsers: %w", err)
	}
	return nil
}
