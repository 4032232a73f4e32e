// Package registry is the built-in schema registry. Package rest serves it over HTTP, and the console calls it directly.
// It uses the store but not the engine, and has no background work. Its design is in
// store/schema/functions/registry/README.md.
//
//	service.go          Service, and its calls to the store
//	schema.go           schemas, versions and the names of subjects
//	errors.go           refusals, with Confluent's codes
//	permissions.go      who may use a subject
//	read.go             reading and listing
//	references.go       loading what a schema refers to
//	parse.go            parsing, and the identity of a schema
//	parse_slots.go      the limits on parsing, and the cache of its results
//	change.go           changing a subject atomically
//	register.go         registering and looking up
//	numbering.go        choosing a Protobuf version by the indexes of its messages
//	compatibility.go    checking a schema against earlier versions
//	import.go           storing a schema with a given id
//	delete.go           soft and permanent deletion
//	settings.go         configs and modes
package registry
