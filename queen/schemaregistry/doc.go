// Package schemaregistry turns keys and values in Confluent's wire format into JSON, for the console,
// queen consume and queen sink. It reads Avro, Protobuf and JSON schemas from a registry, and never writes to it.
//
//	registry, err := schemaregistry.Open(schemaregistry.Config{URL: "http://127.0.0.1:8081"})
//	defer registry.Close()
//	if d := registry.Decode(ctx, record.Value); d.JSON != nil { ... }
//
// Neither messages nor schemas are trusted. A few bytes of Avro can describe any amount of data, and
// the libraries' decoders build all of it in memory. So the libraries parse the schemas, and this
// package writes the JSON, which lets it stop at a limit.
package schemaregistry
