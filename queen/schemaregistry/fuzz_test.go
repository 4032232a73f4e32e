package schemaregistry

import (
	"encoding/json"
	"testing"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/sr"
)

// FuzzDecode varies the schema as well as the message.
func FuzzDecode(f *testing.F) {
	f.Add(uint8(sr.TypeAvro), avroOrder, []byte(encodedOrder()))
	f.Add(uint8(sr.TypeAvro), `{"type":"array","items":["null",{"type":"int","logicalType":"date"},{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}]}`,
		[]byte(longs(3, 0, 1, 9, 2, 1, 7, 0)))
	f.Add(uint8(sr.TypeProtobuf), protoOrder, []byte(protoOrderBytes))
	f.Add(uint8(sr.TypeProtobuf), `edition = "2024"; import option "o.proto"; export message M { map<int32, M> m = 1; }`, []byte(firstMessage))
	f.Add(uint8(sr.TypeJSON), "{}", []byte(`{"a": [1, "\u00fc", {}]}`))
	f.Fuzz(func(t *testing.T, kind uint8, text string, payload []byte) {
		s, err := compile(&sources{
			root:       sr.Schema{Type: sr.SchemaType(kind % 3), Schema: text},
			references: []reference{{"people/customer.proto", protoCustomer}},
		})
		if err != nil {
			return
		}
		if got, err := s.toJSON(payload); err == nil && (!json.Valid(got.text) || !utf8.Valid(got.text) || len(got.text) > bytesMax) {
			t.Errorf("%d bytes of bad JSON: %.1000q", len(got.text), got.text)
		}
	})
}
