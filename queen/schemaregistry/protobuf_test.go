package schemaregistry

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"queenmq/queen/internal/registry/format"
)

// sized encodes a field with a length, and number encodes a varint field.
func sized(field protowire.Number, content string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, field, protowire.BytesType), content))
}

func number(field protowire.Number, n uint64) string {
	return string(protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.VarintType), n))
}

const (
	firstMessage = "\x00" // the short form of the indexes [0]

	protoCustomer = `syntax = "proto3"; package people; message Customer { string full_name = 1; }`
	protoOrder    = `syntax = "proto3";
		package shop;
		import "people/customer.proto";
		import "google/protobuf/any.proto";
		import "google/protobuf/struct.proto";
		import "google/protobuf/timestamp.proto";
		import "google/type/money.proto";
		import "confluent/meta.proto";
		import "confluent/type/decimal.proto";
		message Order {
			people.Customer customer = 1;
			map<string, int32> counts = 2;
			repeated State states = 3;
			google.protobuf.Timestamp at = 4;
			google.type.Money price = 5;
			confluent.type.Decimal tax = 6 [(confluent.field_meta) = { params: [{ key: "scale", value: "2" }] }];
			google.protobuf.Any extra = 7;
			google.protobuf.Value free = 8;
			optional bool gift = 9;
			Order next = 10;
			message Line { bytes sku = 1; double weight = 2; }
		}
		enum State { NEW = 0; SENT = 1; }
		message Refund { uint64 id = 1; }`
)

var protoOrderBytes = firstMessage + sized(1, sized(1, "Müller")) + sized(2, sized(1, "b")+number(2, 2)) + sized(2, sized(1, "a")) + sized(3, "\x01\x07") +
	sized(4, number(1, 1798108200)) + sized(5, sized(1, "EUR")+number(2, 3)) + sized(6, sized(1, "\x04\xe2")+number(3, 2)) +
	sized(7, sized(1, "type.googleapis.com/shop.Refund")+sized(2, number(1, 5))) + sized(8, sized(3, "text"))

func addProtoOrder(f *fake) (id int) {
	f.add("people/customer.proto", sr.TypeProtobuf, protoCustomer)
	return f.add("orders", sr.TypeProtobuf, protoOrder, "people/customer.proto")
}

func TestProtobufWithReferencesAndBuiltInImports(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	id := addProtoOrder(f)
	const empty = `{"counts":{},"states":[]`
	for data, want := range map[string]string{
		protoOrderBytes: `{"customer":{"full_name":"Müller"},"counts":{"a":0,"b":2},"states":["SENT",7],"at":"2026-12-24T10:30:00Z",` +
			`"price":{"currency_code":"EUR","units":"3","nanos":0},"tax":"12.50","extra":{"@type":"type.googleapis.com/shop.Refund","id":"5"},"free":"text"}`,
		firstMessage + number(9, 0) + number(15, 1):             empty + `,"gift":false,"@unknown":"eAE="}`,
		firstMessage + sized(7, sized(1, "x/y")+sized(2, "z")):  empty + `,"extra":{"type_url":"x/y","value":"eg=="}}`,
		firstMessage + sized(4, number(1, 1<<60)):               empty + `,"at":{"seconds":"1152921504606846976","nanos":0}}`,
		longs(1, 1) + number(1, 7):                              `{"id":"7"}`,
		longs(2, 0, 0) + sized(1, "x") /* after a map field */ : `{"sku":"eA==","weight":0}`,
	} {
		wantJSON(t, f.Decode(t.Context(), framed(id, data)), want)
	}
	for data, want := range map[string]string{
		"":                        "message indexes",
		longs(1e9):                "message indexes",
		longs(1, 2):               "no message with the indexes [2]",
		longs(1, -1):              "no message with the indexes [-1]",
		longs(2, 0, 2):            "no message with the indexes [0 2]",
		firstMessage + "\x0a\x05": "not a valid shop.Order",
	} {
		wantError(t, f.Decode(t.Context(), framed(id, data)), want)
	}
}

func TestProtobufIndexesMayCountMapEntries(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	const nested = `message A { string a = 1; } message B { int32 b = 1; } }`
	id := f.add("s", sr.TypeProtobuf, `syntax = "proto3"; message M { map<string, string> m = 1; `+nested)
	for data, want := range map[string]string{
		longs(2, 0, 0):                 `{"a":""}`,
		longs(2, 0, 1):                 `{"b":0}`,
		longs(2, 0, 1) + sized(1, "x"): `{"a":"x"}`,
		longs(2, 0, 2):                 `{"b":0}`,
	} {
		wantJSON(t, f.Decode(t.Context(), framed(id, data)), want)
	}
	id = f.add("dynamic", sr.TypeProtobuf, `syntax = "proto3"; message M { repeated mEntry m = 1;
		message mEntry { option map_entry = true; string key = 1; string value = 2; } }`)
	wantJSON(t, f.Decode(t.Context(), framed(id, firstMessage+sized(1, sized(1, "k")+sized(2, "v")))), `{"m":{"k":"v"}}`)
	id = f.add("placeholder", sr.TypeProtobuf, `syntax = "proto3"; message M { message MEntryPlaceholder {} message A {} map<string, string> m = 1; }`)
	wantError(t, f.Decode(t.Context(), framed(id, longs(2, 0, 0))), "no message with the indexes")
	id = f.add("spelled", sr.TypeProtobuf, `syntax = "proto3"; message M { repeated MEntry m = 1;
		message MEntry { option map_entry = true; string key = 1; string value = 2; } `+nested)
	wantJSON(t, f.Decode(t.Context(), framed(id, longs(2, 0, 1))), `{"a":""}`)
}

func TestProtobufSchemasThatProtocRefusesAreDecoded(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	for members, want := range map[string]string{
		`int32 ownerId = 1; int32 owner_id = 2;`:                       `{"ownerId":1,"owner_id":0}`,
		`int32 a = 1; reserved 1; reserved "a";`:                       `{"a":1}`,
		`enum E { A = 0; B = 1; C = 1; reserved 1; } E e = 1;`:         `{"e":"B"}`,
		`enum E { option allow_alias = true; A = 0; B = 1; } E e = 1;`: `{"e":"B"}`,
	} {
		id := f.add(members, sr.TypeProtobuf, `syntax = "proto3"; message M { `+members+` }`)
		wantJSON(t, f.Decode(t.Context(), framed(id, firstMessage+"\x08\x01")), want)
	}
}

func TestProtobufSchemaForms(t *testing.T) {
	t.Parallel()
	descriptor := new(descriptorpb.FileDescriptorProto) // without JSON names, as Python registers it
	if err := prototext.Unmarshal([]byte(`name: "m.proto" syntax: "proto3" message_type { name: "M"
		field { name: "file_name" number: 1 label: LABEL_OPTIONAL type: TYPE_STRING }
		field { name: "size" number: 2 label: LABEL_OPTIONAL type: TYPE_INT32 } }`), descriptor); err != nil {
		t.Fatal(err)
	}
	for _, c := range [][3]string{
		{base64.StdEncoding.EncodeToString(must(proto.Marshal(descriptor))), sized(1, "f"), `{"file_name":"f","size":0}`},
		{
			`syntax = "proto3"; message M { repeated TagsEntry tags = 1; message TagsEntry { option map_entry = true; string key = 1; string value = 2; } }`,
			sized(1, sized(1, "k")+sized(2, "v")), `{"tags":{"k":"v"}}`,
		},
		{`message M { required int32 a = 1; optional group G = 2 { optional int32 b = 1 [default = 3]; } }`, "\x13" + number(1, 4) + "\x14", `{"g":{"b":4}}`},
		{`edition = "2023"; message M { int32 a = 1; int32 b = 2 [features.field_presence = IMPLICIT]; }`, "", `{"b":0}`},
		{
			`edition = "2023"; import "google/protobuf/java_features.proto"; import "google/protobuf/cpp_features.proto";
			option features.(pb.java).utf8_validation = VERIFY;
			message M { string a = 1 [features.(pb.cpp).string_type = VIEW]; string b = 2 [features = { [pb.cpp] { string_type: VIEW } }]; }`,
			sized(1, "x"), `{"a":"x"}`,
		},
		{
			`edition = '2024'; import "google/protobuf/java_features.proto"; import option "missing.proto";
			option features.enforce_naming_style = STYLE_LEGACY; option features.default_symbol_visibility = LOCAL_ALL;
			export /* a comment */ message M {
				option features.(pb.java).nest_in_file_class = YES;
				local enum E { A = 0; }
				E export = 1 [features.field_presence = IMPLICIT];
				M local = 2 [features.message_encoding = DELIMITED];
			}`,
			"\x13\x14", `{"export":"A","local":{"export":"A"}}`,
		},
		{
			`edition = "2024"; option features = { message_encoding: DELIMITED field_presence: IMPLICIT };
			message M { map<string, M> m = 1 [features.utf8_validation = NONE]; }`,
			sized(1, sized(1, "k")+sized(2, "")), `{"m":{"k":{"m":{}}}}`,
		},
		{`message M { optional int32 a = 1; extensions 2 to 9; } extend M { optional int32 b = 2; }`, number(2, 1), `{"@unknown":"EAE="}`},
	} {
		f := newFake(t)
		wantJSON(t, f.Decode(t.Context(), framed(f.add("s", sr.TypeProtobuf, c[0]), firstMessage+c[1])), c[2])
	}
	f := newFake(t)
	id := f.add("s", sr.TypeProtobuf, `syntax = "proto3"; import "missing.proto"; message M { N n = 1; }`)
	wantError(t, f.Decode(t.Context(), framed(id, firstMessage)), `"missing.proto" is not among its references`)
	id = f.add("options", sr.TypeProtobuf, `syntax = "proto3"; import "missing.proto"; message M { int32 a = 1 [(rule).min = 1]; }`)
	wantJSON(t, f.Decode(t.Context(), framed(id, firstMessage)), `{"a":0}`)
	id = f.add("future", sr.TypeProtobuf, `edition = "2099"; message M {}`)
	wantError(t, f.Decode(t.Context(), framed(id, firstMessage)), "the newest supported edition is 2024")
	id = f.add("braces", sr.TypeProtobuf, `edition = "2024"; import "google/protobuf/java_features.proto";
		message M { option features = { [pb.java] { nest_in_file_class: YES } }; }`)
	wantError(t, f.Decode(t.Context(), framed(id, firstMessage)), "nest_in_file_class") // a limit that the manual names
}

func TestProtobufDecodingIsBounded(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	order := addProtoOrder(f)
	var deep, deepAny string
	for range 200 {
		deep, deepAny = sized(10, deep), sized(7, sized(1, "/shop.Order")+sized(2, deepAny))
	}
	wantError(t, f.Decode(t.Context(), framed(order, firstMessage+deep)), "100 levels")
	wantError(t, f.Decode(t.Context(), framed(order, firstMessage+deepAny)), "100 levels")

	list := f.add("list", sr.TypeProtobuf, `syntax = "proto3"; message L { repeated E e = 1; repeated int32 n = 2; } message E {}`)
	wantError(t, f.Decode(t.Context(), framed(list, firstMessage+strings.Repeat(sized(1, ""), 200_000))), "too large")
	wantError(t, f.Decode(t.Context(), framed(list, firstMessage+sized(2, strings.Repeat("\x01", 1<<20)))), "too large")

	wordy := f.add("wordy", sr.TypeProtobuf, fmt.Sprintf(`syntax = "proto3"; message L { repeated L %s = 1; }`, strings.Repeat("n", format.NameBytesMax)))
	wantError(t, f.Decode(t.Context(), framed(wordy, firstMessage+strings.Repeat(sized(1, ""), 20_000))), "too large")
}

func TestProtobufCompilingIsBounded(t *testing.T) {
	t.Parallel()
	nest := func(open string, n int) string { return strings.Repeat(open, n) + strings.Repeat("}", n) }
	long := strings.Repeat("n", format.NameBytesMax+1)
	encoded := func(file *descriptorpb.FileDescriptorProto) string {
		return base64.StdEncoding.EncodeToString(must(proto.Marshal(file)))
	}
	for _, c := range [][2]string{
		{nest("message M {", 101), "100 levels"},
		{"message M {} option (o) = " + nest("{ a: ", 101) + ";", "100 levels"},
		{"message " + long + " {}", "longer than 500 bytes"},
		{nest("message "+long[:200]+" {", 3), "longer than 500 bytes"},
		{encoded(&descriptorpb.FileDescriptorProto{MessageType: []*descriptorpb.DescriptorProto{{Name: &long}}}), "longer than 500 bytes"},
		{encoded(&descriptorpb.FileDescriptorProto{Service: []*descriptorpb.ServiceDescriptorProto{{Name: &long}}}), "longer than 500 bytes"},
	} {
		f := newFake(t)
		wantError(t, f.Decode(t.Context(), framed(f.add("s", sr.TypeProtobuf, c[0]), firstMessage)), c[1])
	}
	f := newFake(t)
	quoted := fmt.Sprintf(`message M {} /* %[1]s */ option (a) = "\"%[1]s"; option (b) = '"%[1]s'; // it's %[1]s`, strings.Repeat("{", 101)+long)
	wantJSON(t, f.Decode(t.Context(), framed(f.add("s", sr.TypeProtobuf, quoted), firstMessage)), "{}")
}
