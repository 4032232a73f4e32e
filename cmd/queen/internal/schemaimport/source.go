package schemaimport

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"queenmq/cmd/queen/internal/schemaclient"
)

const (
	// sourceBytesMax limits the responses of the source, because they stay in memory.
	sourceBytesMax = 1 << 30
	listItemsMax   = 1_000_000
	// A list with fewer items than pageItemsMin is taken as complete, which saves a request for most subjects.
	pageItemsMin = 10
	// usualListLimit is where some registries cut a list without offering the rest.
	usualListLimit = 1000

	defaultContext = ":.:"
)

// SourceError is a failed request to the source. Other errors come from the target.
type SourceError struct {
	Path string
	Err  error
}

// Error implements error.
func (e *SourceError) Error() string { return "GET " + e.Path + " at the source: " + e.Err.Error() }

// Unwrap returns the cause.
func (e *SourceError) Unwrap() error { return e.Err }

// get is the only request that the source receives.
func (r *run) get(ctx context.Context, path string, response any) error {
	var text json.RawMessage
	if err := r.Source.Get(ctx, path, &text); err != nil {
		if refusal, ok := errors.AsType[*schemaclient.Error](err); ok && refusal.Status >= http.StatusBadRequest {
			refusal.Message = "" // it may repeat the login
		}
		return &SourceError{path, err}
	}
	r.mu.Lock()
	r.heldBytes += len(text)
	held := r.heldBytes
	r.mu.Unlock()
	if held > sourceBytesMax {
		return fmt.Errorf("the source has more than %d MiB of schemas; import it in parts with --subjects", sourceBytesMax>>20)
	}
	if json.Unmarshal(text, response) != nil {
		return &SourceError{path, schemaclient.ErrBadResponse}
	}
	return nil
}

// list reads all pages of a list, including its soft-deleted items. A source without pages repeats the first one.
func list[T cmp.Ordered](ctx context.Context, r *run, path string) ([]T, error) {
	items, paging := map[T]bool{}, ""
	for len(items) <= listItemsMax {
		var page []T
		err := r.get(ctx, path+"?deleted=true"+paging, &page)
		noNextPage := paging != "" && schemaclient.HasStatus(err, http.StatusBadRequest, http.StatusNotFound, http.StatusUnprocessableEntity)
		if err != nil && !noNextPage {
			return nil, err
		}
		before := len(items)
		for _, item := range page {
			items[item] = true
		}
		if len(items) == before && before == usualListLimit && (noNextPage || len(page) > 0) {
			r.warn(schemaclient.Key{}, "the source lists exactly %d items at %s, and has no next page; if that is its limit, raise it and import again", before, path)
		}
		if len(items) == before || len(page) < pageItemsMin {
			return slices.Sorted(maps.Keys(items)), nil
		}
		paging = fmt.Sprintf("&offset=%d&limit=%d", len(items), len(page))
	}
	return nil, fmt.Errorf("the source lists more than %d items at %s", listItemsMax, path)
}

func inContext(subject string) bool { return strings.HasPrefix(subject, ":.") }

// read fetches the selected subjects and their references, through routes that every registry has.
func (r *run) read(ctx context.Context) error {
	if err := r.selectSubjects(ctx); err != nil {
		return err
	}
	listed, err := mapWithProgress(ctx, r, "subjects listed", r.subjects, r.listVersions)
	if err != nil {
		return err
	}
	for wanted := slices.Concat(listed...); len(wanted) > 0; {
		found, err := mapWithProgress(ctx, r, "versions read", wanted, r.readVersion)
		if err != nil {
			return err
		}
		for i, v := range found {
			r.byKey[wanted[i]] = v
		}
		found = slices.DeleteFunc(found, func(v *version) bool { return v == nil })
		r.versions, wanted = append(r.versions, found...), r.unreadReferences(found)
	}
	for _, key := range slices.Concat(listed...) {
		if r.byKey[key] == nil {
			r.warn(key, "not copied, because the source lists it but does not return it")
		}
	}
	return nil
}

func (r *run) selectSubjects(ctx context.Context) error {
	names, err := list[string](ctx, r, "/subjects")
	if err != nil {
		return err
	}
	for i, name := range names {
		names[i] = strings.TrimPrefix(name, defaultContext)
	}
	if len(names) == 0 {
		r.warn(schemaclient.Key{}, "the source lists no subjects; if it has some, check the permissions of its login")
	}
	all := len(names)
	names, err = r.Select(names)
	r.partial = len(names) < all
	for _, name := range names {
		switch {
		case name == "":
			r.warn(schemaclient.Key{}, "the subject with an empty name is not copied")
		case inContext(name):
			r.warn(schemaclient.Key{Subject: name}, "not copied, because Queen has no contexts")
		default:
			r.subjects = append(r.subjects, name)
		}
	}
	return err
}

func (r *run) listVersions(ctx context.Context, subject string) (keys []schemaclient.Key, _ error) {
	numbers, err := list[int](ctx, r, schemaclient.Path("subjects", subject, "versions"))
	if schemaclient.IsMissing(err) {
		r.warn(schemaclient.Key{Subject: subject}, "not copied, because the source lists it but returns no versions")
		return nil, nil
	}
	for _, number := range numbers {
		keys = append(keys, schemaclient.Key{Subject: subject, Number: number})
	}
	return keys, err
}

// readVersion returns nil if the source does not have the version. Not all registries mark a soft-deleted
// version, so it is recognized by being returned only on request.
func (r *run) readVersion(ctx context.Context, key schemaclient.Key) (*version, error) {
	v := &version{}
	err := r.get(ctx, key.Path(), &v.Version)
	if schemaclient.IsMissing(err) {
		v.Deleted = true
		err = r.get(ctx, key.Path()+"?deleted=true", &v.Version)
	}
	if schemaclient.IsMissing(err) {
		return nil, nil
	}
	v.Key, v.Type = key, cmp.Or(v.Type, schemaclient.Avro)
	for i := 0; i < len(v.References) && err == nil; i++ {
		err = r.pin(ctx, &v.References[i].Key)
	}
	return v, err
}

// pin gives a reference the key under which its version is imported.
func (r *run) pin(ctx context.Context, key *schemaclient.Key) error {
	key.Subject = strings.TrimPrefix(key.Subject, defaultContext)
	if key.Number != schemaclient.Latest {
		return nil
	}
	latest := *key
	err := r.get(ctx, key.Path(), &latest)
	if schemaclient.IsMissing(err) { // check reports it
		return nil
	}
	key.Number = latest.Number
	return err
}

func (r *run) unreadReferences(of []*version) []schemaclient.Key {
	unread := map[schemaclient.Key]bool{}
	for _, v := range of {
		for _, ref := range v.References {
			if _, read := r.byKey[ref.Key]; !read && ref.Number > 0 && ref.Subject != "" && !inContext(ref.Subject) {
				unread[ref.Key] = true
			}
		}
	}
	return slices.Collect(maps.Keys(unread))
}
