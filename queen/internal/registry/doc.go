// Package registry is the built-in schema registry. Package rest serves it over HTTP, and the console calls it directly.
// It uses the store but not the engine, and has no background work. Its design is in
// store/schema/functions/registry/README.md.
package registry
