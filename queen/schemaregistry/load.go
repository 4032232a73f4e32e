package schemaregistry

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"queenmq/queen/internal/registry/format"
)

// Schemas of largeSchemaBytes or more, with their references, are compiled one at a time. They do
// not use the slots of the smaller ones.
const (
	largeSchemaBytes = 64 << 10
	smallSchemaSlots = 8
)

// These errors say nothing about the schema or the registry, so they are not cached.
var (
	errNoTime       = errors.New("there was no time left to ask the registry; try again")
	errCompilerBusy = errors.New("there was no time left, because other schemas are being compiled; try again")
	errCompiling    = errors.New("the schema is still being compiled; try again")
)

// loadOnce loads and caches a schema. Calls for one id are serialized, so later ones find the result of
// the first. If its context ends before the compilation begins, the next call takes over. A
// compilation cannot be cancelled, so it continues in the background.
func (r *Registry) loadOnce(ctx context.Context, id format.SchemaID, given *format.Resolved) (*schema, error) {
	unlock, ok := r.cache.lock(ctx, id)
	if !ok {
		return nil, errNoTime
	}
	if cached, current, err := r.cache.get(id, time.Now()); current {
		unlock()
		return cached, err
	}
	sources, release, err := r.prepare(ctx, id, given)
	if err != nil {
		unlock()
		return nil, err
	}
	var compiled *schema
	var failure error
	done := make(chan struct{})
	go func() {
		compiled, failure = r.compile(sources)
		r.cache.put(id, compiled, failure, time.Now())
		release()
		unlock()
		close(done)
	}()
	select {
	case <-done:
		return compiled, failure
	case <-ctx.Done():
		return nil, errCompiling
	}
}

// prepare fetches a schema and waits for a compilation slot, which it holds until release.
func (r *Registry) prepare(ctx context.Context, id format.SchemaID, given *format.Resolved) (_ *sources, release func(), _ error) {
	sources, err := r.fetch(ctx, id, given)
	switch {
	case ctx.Err() != nil:
		return nil, nil, errNoTime
	case err != nil:
		r.cache.put(id, nil, err, time.Now())
		return nil, nil, err
	}
	slots := r.compilingSmall
	if sources.textBytes >= largeSchemaBytes {
		slots = r.compilingLarge
	}
	select {
	case slots <- struct{}{}:
		return sources, func() { <-slots }, nil
	case <-ctx.Done():
		return nil, nil, errCompilerBusy
	}
}

func compile(sources *sources) (s *schema, err error) {
	s, size := new(schema), new(format.Size)
	defer func() { // no HTTP server would recover the panic of a library
		if fault := recover(); fault != nil {
			s, err = nil, fmt.Errorf("the schema cannot be compiled: %.300v", fault)
		}
	}()
	switch sources.root.Type {
	case sr.TypeAvro:
		s.format = "Avro"
		s.decode, err = compileAvro(sources, size)
	case sr.TypeProtobuf:
		s.format, s.indexed = "Protobuf", true
		s.decode, err = compileProtobuf(sources, size)
	default:
		s.format, s.decode = "JSON Schema", compileJSON(sources.root.Schema)
	}
	if err != nil {
		return nil, fmt.Errorf("the %s schema is invalid: %.300s", s.format, err.Error())
	}
	s.textBytes = max(sources.textBytes, size.Definitions*definitionBytes)
	return s, nil
}
