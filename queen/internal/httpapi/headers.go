package httpapi

import "queenmq/queen/queentype"

// headers reads message headers in one of two forms, preserving order and repeated keys:
//
//	{"name": "value" | null, …}
//	[{"key" | "keyBase64": …, "value" | "valueBase64": …}, …]
//
// The array form can also hold bytes that are not UTF-8, and responses use it.
func (r *reader) headers() ([]queentype.Header, error) {
	text, err := r.raw()
	if err != nil {
		return nil, err
	}
	// Use a separate reader, so that the outer one is past the whole value even after an error.
	in := r.nested(text)
	var hs []queentype.Header
	switch in.next() {
	case '{':
		err = in.dictionary(func(name []byte) error {
			h := queentype.Header{Key: string(name)}
			null := in.skipNull()
			if !null {
				h.Value, err = in.identifier()
				if err != nil {
					return err
				}
			}
			hs = append(hs, h)
			return nil
		})
	case '[':
		err = in.array(func(int) error {
			h, err := in.header()
			hs = append(hs, h)
			return err
		})
	default:
		err = refuse("", "must be an object of strings, or an array of {key, value}")
	}
	return hs, err
}

func (r *reader) header() (h queentype.Header, err error) {
	var sawKey, sawValue bool
	err = r.object(func(name []byte) (err error) {
		var key []byte
		switch string(name) {
		case "key", "keyBase64":
			if sawKey {
				return refuse("", "conflicts with an earlier field; set either the text or the base64 form, once")
			}
			sawKey = true
			if string(name) == "key" {
				key, err = r.str()
			} else {
				key, err = r.base64()
			}
			h.Key = string(key)
		case "value", "valueBase64":
			if sawValue {
				return refuse("", "conflicts with an earlier field; set either the text or the base64 form, once")
			}
			sawValue = true
			null := r.skipNull()
			switch {
			case null:
			case string(name) == "value":
				h.Value, err = r.identifier()
			default:
				h.Value, err = r.base64()
			}
		default:
			err = unknownName(r)
		}
		return err
	})
	if err == nil && !sawKey {
		err = refuse("", "key is missing")
	}
	return h, err
}
