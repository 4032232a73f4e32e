package protobuf

import (
	"strings"

	"github.com/bufbuild/protocompile"
	// Schemas import google/type/*.proto without a reference. Package protocompile links google/protobuf.
	_ "google.golang.org/genproto/googleapis/type/calendarperiod"
	_ "google.golang.org/genproto/googleapis/type/color"
	_ "google.golang.org/genproto/googleapis/type/date"
	_ "google.golang.org/genproto/googleapis/type/datetime"
	_ "google.golang.org/genproto/googleapis/type/dayofweek"
	_ "google.golang.org/genproto/googleapis/type/decimal"
	_ "google.golang.org/genproto/googleapis/type/expr"
	_ "google.golang.org/genproto/googleapis/type/fraction"
	_ "google.golang.org/genproto/googleapis/type/interval"
	_ "google.golang.org/genproto/googleapis/type/latlng"
	_ "google.golang.org/genproto/googleapis/type/money"
	_ "google.golang.org/genproto/googleapis/type/month"
	_ "google.golang.org/genproto/googleapis/type/phone_number"
	_ "google.golang.org/genproto/googleapis/type/postaladdress"
	_ "google.golang.org/genproto/googleapis/type/quaternion"
	_ "google.golang.org/genproto/googleapis/type/timeofday"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

const (
	metaPath       = "confluent/meta.proto"
	decimalPath    = "confluent/type/decimal.proto"
	oldDecimalPath = "confluent/types/decimal.proto"
)

// confluentImports are the other files that schemas import without a reference.
var confluentImports = map[string]string{
	metaPath: `syntax = "proto3"; package confluent; import "google/protobuf/descriptor.proto";
		message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }
		message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
		extend google.protobuf.FileOptions { Meta file_meta = 1088; }
		extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
		extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
		extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
		extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`,
	decimalPath:                    `syntax = "proto3"; package confluent.type; message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }`,
	"confluent/type/variant.proto": `syntax = "proto3"; package confluent.type; message Variant { bytes metadata = 1; bytes value = 2; }`,
	oldDecimalPath:                 `syntax = "proto3"; import public "confluent/type/decimal.proto";`,
}

// standardImports resolves the files that come with protoc.
var standardImports = protocompile.WithStandardImports(protocompile.ResolverFunc(func(string) (protocompile.SearchResult, error) {
	return protocompile.SearchResult{}, protoregistry.NotFound
}))

// builtInProto returns one of Google's files, or nil. A reference cannot replace it.
func builtInProto(path string) protoreflect.FileDescriptor {
	isGoogles := strings.HasPrefix(path, "google/protobuf/") || strings.HasPrefix(path, "google/type/")
	if file, err := protoregistry.GlobalFiles.FindFileByPath(path); err == nil && isGoogles {
		return file
	}
	found, _ := standardImports.FindFileByPath(path) // such as java_features.proto
	return found.Desc
}
