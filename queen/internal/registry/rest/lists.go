package rest

import (
	"cmp"
	"errors"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"queenmq/queen/internal/registry"
)

// list encodes the items that the parameters offset and limit select. A limit below 1 means all.
// It leaves out an item that is deleted meanwhile.
func list[T any](r *request, items iter.Seq2[T, error], show func(T) (any, error)) (any, error) {
	offset, offsetErr := strconv.Atoi(cmp.Or(r.query.Get("offset"), "0"))
	limit, limitErr := strconv.Atoi(cmp.Or(r.query.Get("limit"), "0"))
	if offsetErr != nil || limitErr != nil {
		return nil, registry.Refuse(http.StatusBadRequest, "the parameters offset and limit must be integers")
	}
	body, listed := plain("["), 0
	for item, err := range items {
		if err != nil {
			return nil, err
		}
		if offset > 0 {
			offset--
			continue
		}
		shown, err := show(item)
		if isMissing(err) {
			continue
		} else if err != nil {
			return nil, err
		}
		text := registry.Encode(shown)
		if len(body)+len(text) > listBytesMax {
			return nil, registry.Refuse(registry.CodeTooLarge, "the list is larger than %d MiB; read it in parts with the parameters offset and limit", listBytesMax>>20)
		}
		if listed > 0 {
			body = append(body, ',')
		}
		body, listed = append(body, text...), listed+1
		if listed == limit {
			break
		}
	}
	return append(body, ']'), nil
}

func isMissing(err error) bool {
	refusal, ok := errors.AsType[*registry.Error](err)
	return ok && refusal.Status() == http.StatusNotFound
}

// each yields the items, or only the error.
func each[T any](items []T, err error) iter.Seq2[T, error] {
	if err != nil {
		items = make([]T, 1)
	}
	return func(yield func(T, error) bool) {
		for _, item := range items {
			if !yield(item, err) {
				return
			}
		}
	}
}

// hides applies the parameters deleted and deletedOnly.
func (r *request) hides(e registry.Entry) bool {
	if r.flag("deletedOnly") {
		return !e.Deleted
	}
	return e.Deleted && !r.flag("deleted")
}

// entries yields the latest version, or all versions, of the subjects that the parameter subjectPrefix selects.
func (r *request) entries(latestOnly bool) iter.Seq2[registry.Entry, error] {
	prefix := strings.TrimPrefix(strings.TrimPrefix(r.query.Get("subjectPrefix"), ":*:"), ":.:") // all contexts, or the default one
	if _, err := registry.SubjectName(prefix); err != nil && strings.Trim(prefix, ".") != "" {
		return each[registry.Entry](nil, err)
	}
	return func(yield func(registry.Entry, error) bool) {
		for versions, err := range batches(r.caller.Subjects(r.ctx, prefix)) {
			if err == nil && !latestOnly {
				versions, err = r.caller.VersionsOf(r.ctx, versions)
			}
			for e, err := range each(slices.DeleteFunc(versions, r.hides), err) {
				if !yield(e, err) {
					return
				}
			}
		}
	}
}

// batches collects entries into slices for one query each. An error ends the sequence.
func batches(entries iter.Seq2[registry.Entry, error]) iter.Seq2[[]registry.Entry, error] {
	return func(yield func([]registry.Entry, error) bool) {
		var batch []registry.Entry
		for e, err := range entries {
			batch = append(batch, e)
			if err == nil && len(batch) < registry.EntriesPerCall {
				continue
			}
			if !yield(batch, err) || err != nil {
				return
			}
			batch = nil
		}
		if batch != nil {
			yield(batch, nil)
		}
	}
}

func subjectOf(e registry.Entry) (any, error) { return e.Subject, nil }

func listSubjects(r *request) (any, error) { return list(r, r.entries(true), subjectOf) }

func listSchemas(r *request) (any, error) {
	var read func(registry.Entry) (*registry.Version, error) // of the current batch
	entries := func(yield func(registry.Entry, error) bool) {
		for batch, err := range batches(r.entries(r.flag("latestOnly"))) {
			read = r.caller.Reader(r.ctx, batch)
			for e, err := range each(batch, err) {
				if !yield(e, err) {
					return
				}
			}
		}
	}
	return list(r, entries, func(e registry.Entry) (any, error) { return read(e) })
}

func listVersions(r *request) (any, error) {
	entries, err := r.caller.Versions(r.ctx, r.subject, r.flag("deleted") || r.flag("deletedOnly"))
	return list(r, each(slices.DeleteFunc(entries, r.hides), err), func(e registry.Entry) (any, error) { return e.Number, nil })
}

func listVersionsOfSchema(r *request) (any, error) {
	entries, err := r.caller.VersionsOfSchema(r.ctx, r.id)
	return list(r, each(slices.DeleteFunc(entries, r.hides), err), func(e registry.Entry) (any, error) {
		return registry.Entry{Subject: e.Subject, Number: e.Number}, nil
	})
}

func listSubjectsOfSchema(r *request) (any, error) {
	entries, err := r.caller.VersionsOfSchema(r.ctx, r.id)
	entries = slices.CompactFunc(slices.DeleteFunc(entries, r.hides), func(a, b registry.Entry) bool { return a.Subject == b.Subject })
	return list(r, each(entries, err), subjectOf)
}

func listIDs(r *request) (any, error) {
	return list(r, each(r.caller.IDs(r.ctx, r.guid)), func(id int32) (any, error) { return map[string]any{"context": ".", "id": id}, nil })
}

func listReferrers(r *request) (any, error) {
	return list(r, each(r.caller.Referrers(r.ctx, r.subject, r.version)), func(id int32) (any, error) { return id, nil })
}
