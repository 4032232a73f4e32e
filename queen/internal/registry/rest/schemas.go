package rest

import (
	"net/http"

	"queenmq/queen/internal/registry"
)

// A finder selects the schema that a request names.
type finder func(*request) (*registry.Version, error)

func byID(r *request) (*registry.Version, error) { return r.caller.SchemaByID(r.ctx, r.id) }

func byGUID(r *request) (*registry.Version, error) {
	ids, err := r.caller.IDs(r.ctx, r.guid)
	if err != nil {
		return nil, err
	}
	return r.caller.SchemaByID(r.ctx, ids[0])
}

func byVersion(r *request) (*registry.Version, error) {
	v, err := r.caller.Version(r.ctx, r.subject, r.version, r.flag("deleted"))
	if err == nil && r.version == registry.Latest { // producers write with it
		err = r.caller.AwaitStandby(r.ctx)
	}
	return v, err
}

func byMetadata(r *request) (*registry.Version, error) {
	keys, values, properties := r.query["key"], r.query["value"], map[string]string{}
	if len(keys) != len(values) {
		return nil, registry.Refuse(http.StatusBadRequest, "give one parameter value for each parameter key")
	}
	for i, key := range keys {
		properties[key] = values[i]
	}
	return r.caller.VersionWith(r.ctx, r.subject, properties, r.flag("deleted"))
}

func byBody(r *request) (*registry.Version, error) {
	var schema registry.Schema
	if err := r.decode(&schema); err != nil {
		return nil, err
	}
	return r.caller.Lookup(r.ctx, r.subject, schema, r.flag("deleted"))
}

// formatted finds a schema, and applies the parameter format.
func (find finder) formatted(r *request) (*registry.Version, error) {
	v, err := find(r)
	if err == nil && r.query.Get("format") == "serialized" {
		err = r.caller.Serialize(r.ctx, v)
	}
	return v, err
}

func whole(find finder) func(*request) (any, error) {
	return func(r *request) (any, error) { return find.formatted(r) }
}

func textOnly(find finder) func(*request) (any, error) {
	return func(r *request) (any, error) {
		v, err := find.formatted(r)
		if err != nil {
			return nil, err
		}
		return plain(v.Text), nil
	}
}

func check(r *request) (any, error) {
	var req struct {
		registry.Schema
		Pending []registry.Version `json:"pending"` // Queen's own, for queen schema check
	}
	if err := r.decode(&req); err != nil {
		return nil, err
	}
	problems, err := r.caller.Check(r.ctx, r.subject, r.version, req.Schema, req.Pending)
	result := map[string]any{"is_compatible": len(problems) == 0}
	if r.flag("verbose") {
		result["messages"] = append([]string{}, problems...)
	}
	return result, err
}

func beginImport(r *request) (any, error) { return struct{}{}, r.caller.BeginImport(r.ctx) }

func importVersion(r *request) (any, error) {
	var req registry.Import
	if err := r.decode(&req); err != nil {
		return nil, err
	}
	req.Subject = r.subject
	return r.caller.Import(r.ctx, req)
}

func deleteVersions(r *request) (any, error) {
	deleted, err := r.caller.Delete(r.ctx, r.subject, r.version, r.flag("permanent"))
	if err == nil && r.version != 0 {
		return deleted[0].Number, nil
	}
	numbers := make([]int32, len(deleted))
	for i, e := range deleted {
		numbers[i] = e.Number
	}
	return numbers, err
}
