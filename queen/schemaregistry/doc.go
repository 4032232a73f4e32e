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
//
//	registry.go        Registry and Decode
//	load.go            fetching and compiling a schema once
//	config.go          the address and the login
//	builtin.go         reaching a broker's built-in registry
//	fetch.go           requests for a schema and its references
//	cache.go           compiled schemas and recent failures
//	output.go          the JSON writer and the limits of decoding
//	avro.go            decoding Avro
//	avro_logical.go    Avro's logical types
//	protobuf.go        decoding Protobuf
//	protobuf_known.go  Protobuf's well-known types
//	json.go            decoding JSON
package schemaregistry
