package schemaregistry

import (
	"encoding/base64"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/shopspring/decimal"
)

// Limits of decoding one key or value.
const (
	bytesMax = 4 << 20 // before and after decoding
	depthMax = 100     // of objects and arrays

	decimalBytesMax = 128 // a larger decimal is written as bytes
	decimalScaleMax = 300
)

var (
	errTooLarge = fmt.Errorf("the message is too large to decode; the limit is %d MiB of JSON", bytesMax>>20)
	errTooDeep  = fmt.Errorf("the message is nested more than %d levels deep", depthMax)
)

// output builds JSON text. Every value adds at least one byte, and every member of an object or
// array starts with a call of next. So the size limit also limits the work.
type output struct {
	text     []byte
	depth    int
	replaced bool // a string was not valid Unicode

	fields  []string     // see Decoded.Fields
	connect *ConnectType // see Decoded.Connect
}

func (o *output) full() bool { return len(o.text) > bytesMax }

// nested writes an object or an array. brackets is "{}" or "[]".
func (o *output) nested(brackets string, members func() error) error {
	o.depth++
	if o.depth > depthMax {
		return errTooDeep
	}
	o.raw(brackets[:1])
	err := members()
	o.raw(brackets[1:])
	o.depth--
	return err
}

// next starts an element of an array.
func (o *output) next() error {
	if o.full() {
		return errTooLarge
	}
	if last := o.text[len(o.text)-1]; last != '{' && last != '[' {
		o.raw(",")
	}
	return nil
}

// name starts a member of an object.
func (o *output) name(name string) error {
	err := o.next()
	o.string(name)
	o.raw(":")
	return err
}

func (o *output) raw(text string) { o.text = append(o.text, text...) }
func (o *output) int(n int64)     { o.text = strconv.AppendInt(o.text, n, 10) }
func (o *output) bool(b bool)     { o.text = strconv.AppendBool(o.text, b) }

// string escapes only what JSON requires, and replaces invalid UTF-8.
func (o *output) string(s string) {
	o.raw(`"`)
	if !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r == '"' || r == '\\' || r == utf8.RuneError }) {
		o.text = append(append(o.text, s...), '"')
		return
	}
	o.replaced = o.replaced || !utf8.ValidString(s)
	for _, r := range s {
		switch i := strings.IndexRune("\"\\\n\r\t", r); {
		case i >= 0:
			o.text = append(o.text, '\\', `"\nrt`[i])
		case r < ' ':
			o.text = fmt.Appendf(o.text, `\u%04x`, r)
		default:
			o.text = utf8.AppendRune(o.text, r)
		}
		if o.full() {
			break
		}
	}
	o.raw(`"`)
}

func (o *output) bytes(b []byte) {
	o.text = append(base64.StdEncoding.AppendEncode(append(o.text, '"'), b), '"')
}

// float writes the values that JSON lacks as strings.
func (o *output) float(f float64, bits int) {
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		o.string("NaN")
	case math.IsInf(f, 1):
		o.string("Infinity")
	case math.IsInf(f, -1):
		o.string("-Infinity")
	case size != 0 && size < 1e-6 || size >= 1e21:
		o.text = strconv.AppendFloat(o.text, f, 'e', -1, bits)
	default:
		o.text = strconv.AppendFloat(o.text, f, 'f', -1, bits)
	}
}

// decimalFits reports whether a number is within the limits of output.decimal.
func decimalFits(unscaled []byte, scale int) bool {
	return len(unscaled) <= decimalBytesMax && scale >= 0 && scale <= decimalScaleMax
}

// decimal writes a big-endian two's complement number as a string, which no reader rounds.
func (o *output) decimal(unscaled []byte, scale int) { o.string(DecimalText(unscaled, scale)) }

// DecimalText returns a big-endian two's complement number, divided by 10 to the power of scale. The caller limits both.
func DecimalText(unscaled []byte, scale int) string {
	n := new(big.Int).SetBytes(unscaled)
	if len(unscaled) > 0 && unscaled[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))))
	}
	return decimal.NewFromBigInt(n, int32(-scale)).StringFixed(int32(max(scale, 0)))
}
