package schemaregistry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/twmb/franz-go/pkg/sr"

	"queenmq/queen/internal/registry/format"
	"queenmq/queen/redirect"
)

// ErrNotInRegistry is wrapped by the error of a schema that the registry lacks. Its text begins a sentence.
var ErrNotInRegistry = errors.New("the registry does not have")

// unreachableError is a failure that other schemas would have too.
type unreachableError struct{ error }

// sources is the text of a schema and of everything that it refers to.
type sources struct {
	root       sr.Schema
	references []reference // each after those that it refers to
	textBytes  int
}

type reference struct {
	name string // of an Avro type, or the path of a Protobuf import
	text string
}

func (r *Registry) fetch(ctx context.Context, id format.SchemaID, given *format.Resolved) (*sources, error) {
	if given != nil {
		return sourcesOf(given)
	}
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	root, err := r.fetchRoot(ctx, id)
	if err != nil {
		return nil, r.explain(err, "this schema")
	}
	if root.Schema == "" {
		return nil, errors.New("the registry's response has no schema; " + r.advice.path)
	}
	if root.Type == sr.TypeJSON { // JSON is decoded without the schema's references
		return &sources{root: root, textBytes: len(root.Schema)}, nil
	}
	s := &sources{root: root}
	// A reference stays valid after its subject is soft-deleted.
	return s, r.fetchReferences(sr.WithParams(ctx, sr.ShowDeleted), s, root, map[sr.SchemaReference]bool{})
}

func (r *Registry) fetchRoot(ctx context.Context, id format.SchemaID) (sr.Schema, error) {
	if id.Number != 0 {
		return r.client.SchemaByID(ctx, id.Number)
	}
	found, err := r.client.SchemaByGUID(ctx, id.GUID.String())
	return found.Schema, err
}

func sourcesOf(given *format.Resolved) (*sources, error) {
	s := &sources{root: sr.Schema{Schema: given.Text}, textBytes: given.Bytes}
	for _, ref := range given.References {
		s.references = append(s.references, reference{ref.Name, ref.Text})
	}
	return s, s.root.Type.UnmarshalText([]byte(given.Type))
}

// fetchReferences adds the references of a schema to s. finished has an entry for each reference
// seen, which is false while its own references are being fetched.
func (r *Registry) fetchReferences(ctx context.Context, s *sources, of sr.Schema, finished map[sr.SchemaReference]bool) error {
	s.textBytes += len(of.Schema)
	if s.textBytes > format.BytesMax {
		return format.ErrTooLarge
	}
	for _, ref := range of.References {
		what := fmt.Sprintf("version %d of the referenced subject %.100q", ref.Version, ref.Subject)
		key := ref
		if s.root.Type == sr.TypeAvro { // several types can come from one schema
			key.Name = ""
		}
		switch done, seen := finished[key]; {
		case done:
			continue
		case seen:
			return fmt.Errorf("the references form a cycle through %s", what)
		case len(finished) == format.ReferencesMax:
			return format.ErrTooManyReferences
		}
		finished[key] = false
		got, err := r.client.SchemaByVersion(ctx, ref.Subject, ref.Version)
		if err != nil {
			return r.explain(err, what)
		}
		if err := r.fetchReferences(ctx, s, got.Schema, finished); err != nil {
			return err
		}
		finished[key] = true
		s.references = append(s.references, reference{ref.Name, got.Schema.Schema})
	}
	return nil
}

// advice holds the fixes that errors suggest for a wrong path, a refused login and a missing schema.
type advice struct{ path, login, missing string }

// explain rewrites the error of a request. It leaves out the response, which may repeat the login.
func (r *Registry) explain(err error, what string) error {
	if response, ok := errors.AsType[*sr.ResponseError](err); ok {
		switch status := response.StatusCode; status {
		case http.StatusNotFound:
			if response.ErrorCode/100 != status { // Confluent's API has codes such as 40403
				return fmt.Errorf("the registry returned status 404 for %s; %s", what, r.advice.path)
			}
			return fmt.Errorf("%w %s%s", ErrNotInRegistry, what, r.advice.missing)
		case http.StatusUnauthorized, http.StatusForbidden:
			return fmt.Errorf("the registry refused access to %s (status %d); %s", what, status, r.advice.login)
		default:
			return fmt.Errorf("the registry returned status %d for %s", status, what)
		}
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return format.ErrTooLarge
	}
	if moved, ok := errors.AsType[redirectError](err); ok {
		return moved
	}
	if errors.Is(err, errLoginFile) {
		return errLoginFile
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return unreachableError{fmt.Errorf("the registry did not respond within %v", r.timeout)}
	}
	if failure, ok := errors.AsType[*url.Error](err); ok {
		return unreachableError{fmt.Errorf("the registry cannot be reached: %.200s", failure.Err.Error())}
	}
	return fmt.Errorf("the registry's response for %s is not an Avro, Protobuf or JSON schema; check --schema-registry", what)
}

// redirectError names the new location of the registry.
type redirectError struct{ error }

// refuseRedirect keeps the broker's requests at the address that its operator has configured.
func refuseRedirect(next *http.Request, _ []*http.Request) error {
	return redirectError{errors.New(redirect.Describe(next.Response))}
}

// limitedTransport limits responses, which package sr reads whole.
type limitedTransport struct{ *http.Transport }

func (t limitedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	response, err := t.Transport.RoundTrip(req)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, 2*format.BytesMax) // JSON escapes the schema's quotes
	}
	return response, err
}
