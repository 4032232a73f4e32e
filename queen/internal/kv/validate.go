package kv

import (
	"fmt"
	"strings"

	"queenmq/queen/queentype"
)

// Validate checks the operations and reports whether any needs the write path.
func Validate(ops []queentype.KVOp) (write bool, err error) {
	n := 0
	for i := range ops {
		o := &ops[i]
		n += max(1, len(o.Keys))
		if err := validateOp(o); err != nil {
			return false, atOp(ops, i, err)
		}
		write = write || !isRead(o)
	}
	if n > queentype.KVOpsMax {
		return false, fmt.Errorf("%w: %d operations on keys, %d are allowed in a call", queentype.ErrInvalidRequest, n, queentype.KVOpsMax)
	}
	return write, nil
}

// atOp adds the operation's index to err if the call has several operations.
func atOp(ops []queentype.KVOp, i int, err error) error {
	if len(ops) == 1 {
		return err
	}
	for _, is := range []error{queentype.ErrInvalidName, queentype.ErrTooLarge, queentype.ErrInvalidRequest} {
		if what, found := strings.CutPrefix(err.Error(), is.Error()+": "); found {
			return fmt.Errorf("%w: operations[%d]: %s", is, i, what)
		}
	}
	return err
}

func isRead(o *queentype.KVOp) bool {
	return o.Op == queentype.KVGet || o.Op == queentype.KVGetMany || o.Op == queentype.KVGetPrefix
}

func validateOp(o *queentype.KVOp) error {
	if err := queentype.ValidateName("namespace", o.NS); err != nil {
		return err
	}
	switch o.Op {
	case queentype.KVGetMany:
		if len(o.Keys) == 0 {
			return fmt.Errorf("%w: getMany needs keys", queentype.ErrInvalidRequest)
		}
		for _, k := range o.Keys {
			if err := queentype.ValidateKey("key", k); err != nil {
				return err
			}
		}
		return nil
	case queentype.KVGetPrefix:
		if o.After != "" {
			if err := queentype.ValidateKey("after", o.After); err != nil {
				return err
			}
		}
		return queentype.ValidateKey("prefix", o.Prefix)
	}
	if err := queentype.ValidateKey("key", o.Key); err != nil {
		return err
	}
	switch o.Op {
	case queentype.KVPut, queentype.KVPutIfAbsent, queentype.KVIncr:
		if (o.TTLSeconds != 0) == o.Forever || o.TTLSeconds < 0 || o.TTLSeconds > queentype.KVTTLMax {
			return fmt.Errorf("%w: the value needs a lifetime: set either ttlSeconds from 1 to %d, or forever", queentype.ErrInvalidRequest, queentype.KVTTLMax)
		}
		if len(o.Value) > queentype.KVValueBytesMax {
			return fmt.Errorf("%w: the value of %q has %d bytes, %d are allowed", queentype.ErrTooLarge, o.Key, len(o.Value), queentype.KVValueBytesMax)
		}
	}
	switch {
	case (o.Op == queentype.KVPut || o.Op == queentype.KVPutIfAbsent) && o.Value == nil:
		return fmt.Errorf("%w: %s needs a value", queentype.ErrInvalidRequest, o.Op)
	case o.Op == queentype.KVCheck && o.Expect == nil:
		return fmt.Errorf("%w: check needs expect: the version of the key, or 0 for none", queentype.ErrInvalidRequest)
	case o.Expect != nil && *o.Expect < 0:
		return fmt.Errorf("%w: expect is a version, or 0 for a key that must not exist", queentype.ErrInvalidRequest)
	case o.Expect != nil && (o.Op == queentype.KVIncr || o.Op == queentype.KVGet):
		return fmt.Errorf("%w: %s takes no expect", queentype.ErrInvalidRequest, o.Op)
	case o.Op == queentype.KVPutIfAbsent && o.Expect != nil && *o.Expect != 0:
		return fmt.Errorf("%w: putIfAbsent expects version 0; use put to expect another", queentype.ErrInvalidRequest)
	case o.Op == queentype.KVGet && o.Required:
		return fmt.Errorf("%w: a get cannot be required; use check", queentype.ErrInvalidRequest)
	}
	switch o.Op {
	case queentype.KVGet, queentype.KVPut, queentype.KVPutIfAbsent, queentype.KVDelete, queentype.KVCheck:
		return nil
	case queentype.KVIncr:
		for name, n := range map[string]string{"delta": o.Delta, "min": o.Min, "max": o.Max} {
			if (n != "" || name == "delta") && !decimal(n) {
				return fmt.Errorf("%w: %s must be a number of at most %d characters, without an exponent", queentype.ErrInvalidRequest, name, queentype.KVDigitsMax)
			}
		}
		return nil
	}
	return fmt.Errorf("%w: unknown key-value operation %q", queentype.ErrInvalidRequest, o.Op)
}

// decimal tells whether n is a number as JSON writes it, without an exponent.
func decimal(n string) bool {
	if n == "" || len(n) > queentype.KVDigitsMax {
		return false
	}
	whole, fraction, point := strings.Cut(strings.TrimPrefix(n, "-"), ".")
	digits := func(s string) bool {
		return s != "" && strings.Trim(s, "0123456789") == ""
	}
	return digits(whole) && (whole == "0" || whole[0] != '0') && (!point || digits(fraction))
}
