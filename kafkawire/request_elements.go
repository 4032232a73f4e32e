package kafkawire

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/frame"
)

// requestElementsMax limits the array elements of a request other than Produce and Fetch, which
// have their own limits. A frame limit is not enough: four bytes name a partition, and handling it
// takes hundreds.
const requestElementsMax = 250_000

// checkElements counts the elements of a decoded request.
func (a *api) checkElements(body kmsg.Request, size int) error {
	if a.walk == nil && size > requestElementsMax && countElements(reflect.ValueOf(body).Elem()) > requestElementsMax {
		return frame.Errorf("%s lists more than %d topics, partitions or other items; send smaller requests", a.name, requestElementsMax)
	}
	return nil
}

// countElements counts the elements of all arrays in a struct, except arrays of single bytes.
func countElements(v reflect.Value) (n int) {
	for i := range v.NumField() {
		field := v.Field(i)
		if field.Kind() != reflect.Slice || field.Type().Elem().Size() == 1 {
			continue
		}
		n += field.Len()
		for k := 0; k < field.Len() && n <= requestElementsMax && field.Type().Elem().Kind() == reflect.Struct; k++ {
			n += countElements(field.Index(k))
		}
	}
	return n
}
