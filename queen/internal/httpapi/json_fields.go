package httpapi

import "encoding"

// fieldReaders maps the fields of a JSON object to the functions that read their values.
type fieldReaders map[string]fieldReader

type fieldReader func(*reader) error

// read reads an object, refusing unknown and repeated fields.
func (fields fieldReaders) read(r *reader) error {
	seen := map[string]bool{}
	return r.object(func(name []byte) error {
		read := fields[string(name)]
		switch {
		case read == nil:
			return unknownName(r)
		case seen[string(name)]:
			return repeated()
		}
		seen[string(name)] = true
		return read(r)
	})
}

func (x *exchange) readBodyFields(fields fieldReaders) error {
	r, err := x.jsonBody()
	if err != nil {
		return err
	}
	if err := fields.read(r); err != nil {
		return err
	}
	return r.end()
}

func stringInto(target *string) fieldReader {
	return func(r *reader) error {
		v, err := r.str()
		*target = string(v)
		return err
	}
}

func boolInto(target *bool) fieldReader {
	return func(r *reader) (err error) {
		*target, err = r.boolean()
		return err
	}
}

func integerInto[T int | int32 | int64](target *T, lo, hi int64) fieldReader {
	return func(r *reader) error {
		n, err := r.integer(lo, hi)
		*target = T(n)
		return err
	}
}

// listInto reads an array of at most limit elements.
func listInto[T any](target *[]T, limit int, into func(*T) fieldReader) fieldReader {
	return func(r *reader) error {
		null := r.skipNull()
		if null {
			return nil
		}
		return r.array(func(i int) error {
			if i >= limit {
				return tooManyItems(limit, "elements in a list")
			}
			*target = append(*target, *new(T))
			return into(&(*target)[i])(r)
		})
	}
}

func textInto(target encoding.TextUnmarshaler) fieldReader {
	return func(r *reader) error {
		v, err := r.str()
		if err != nil {
			return err
		}
		return target.UnmarshalText(v)
	}
}

// ifPresent leaves target nil unless the object has the field.
func ifPresent[T any](target **T, into func(*T) fieldReader) fieldReader {
	return func(r *reader) error {
		*target = new(T)
		return into(*target)(r)
	}
}
