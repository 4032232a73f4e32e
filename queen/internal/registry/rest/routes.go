package rest

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"queenmq/queen/internal/registry"
)

type route struct {
	method string
	path   string // see request.bind for the segments in braces
	class  class
	handle func(*request) (any, error)
}

var routes = []route{
	{"GET", "", reading, constant(struct{}{})},
	{"GET", "contexts", reading, constant([]string{"."})},
	{"GET", "v1/metadata/id", reading, getClusterID},
	{"GET", "v1/metadata/version", reading, getRelease},
	// Current serializers ask whether a topic has other subjects than the usual ones.
	{"GET", "associations/resources/{any}", reading, constant([]string{})},
	{"GET", "associations/resources/{any}/{any}", reading, constant([]string{})},
	{"GET", "associations/subjects/{any}", reading, constant([]string{})},

	{"GET", "schemas", listing, listSchemas},
	{"GET", "schemas/types", reading, constant(registry.Types())},
	{"GET", "schemas/ids/{id}", reading, whole(byID)},
	{"GET", "schemas/ids/{id}/schema", reading, textOnly(byID)},
	{"GET", "schemas/ids/{id}/subjects", reading, listSubjectsOfSchema},
	{"GET", "schemas/ids/{id}/versions", reading, listVersionsOfSchema},
	{"GET", "schemas/guids/{guid}", reading, whole(byGUID)},
	{"GET", "schemas/guids/{guid}/ids", reading, listIDs},

	{"GET", "subjects", listing, listSubjects},
	{"POST", "subjects/{subject}", changing, whole(byBody)},
	{"DELETE", "subjects/{subject}", changing, deleteVersions},
	{"GET", "subjects/{subject}/metadata", changing, whole(byMetadata)},
	{"GET", "subjects/{subject}/versions", reading, listVersions},
	{"POST", "subjects/{subject}/versions", changing, register},
	{"GET", "subjects/{subject}/versions/{version}", reading, whole(byVersion)},
	{"DELETE", "subjects/{subject}/versions/{version}", changing, deleteVersions},
	{"GET", "subjects/{subject}/versions/{version}/schema", reading, textOnly(byVersion)},
	{"GET", "subjects/{subject}/versions/{version}/referencedby", reading, listReferrers},

	// These are Queen's own, for queen schema import.
	{"POST", "import", changing, beginImport},
	{"POST", "subjects/{subject}/import", changing, importVersion},

	{"POST", "compatibility/subjects/{subject}/versions", changing, check},
	{"POST", "compatibility/subjects/{subject}/versions/{version}", changing, check},

	{"GET", "config", reading, getConfig},
	{"PUT", "config", changing, putConfig},
	{"DELETE", "config", changing, deleteConfig},
	{"GET", "config/{subject}", reading, getConfig},
	{"PUT", "config/{subject}", changing, putConfig},
	{"DELETE", "config/{subject}", changing, deleteConfig},
	{"GET", "mode", reading, getMode},
	{"PUT", "mode", changing, putMode},
	{"DELETE", "mode", changing, deleteMode},
	{"GET", "mode/{subject}", reading, getMode},
	{"PUT", "mode/{subject}", changing, putMode},
	{"DELETE", "mode/{subject}", changing, deleteMode},
}

// unsupported explains the other parts of Confluent's API, by the first segment of their paths.
var unsupported = map[string]string{
	"contexts":     "contexts are not supported; remove /contexts/NAME from the registry's URL",
	"exporters":    "exporters are not supported; copy a registry with queen schema import",
	"dek-registry": "the key registry for field encryption is not supported; remove the encryption rules from the schema",
	"associations": "associations are not supported; name the subjects TOPIC-key and TOPIC-value",
}

func constant(value any) func(*request) (any, error) {
	return func(*request) (any, error) { return value, nil }
}

// getClusterID names the registry as Confluent's default does, since a cluster has only one.
func getClusterID(r *request) (any, error) {
	clusters := map[string]string{"kafka-cluster": r.broker.ClusterID(), "schema-registry-cluster": "schema-registry"}
	return map[string]any{"id": "", "scope": map[string]any{"path": []string{}, "clusters": clusters}}, nil
}

func getRelease(r *request) (any, error) {
	return map[string]string{"version": r.broker.Version, "commitId": "unknown"}, nil
}

// match finds the route of a request, and binds the values in its path.
func (r *request) match(method, path string) (*route, error) {
	path = strings.Trim(path, "/")
	segments := strings.SplitN(strings.TrimPrefix(path, "contexts/./"), "/", 7)
	if method == http.MethodHead {
		method = http.MethodGet
	}
	var allowed []string
	for i := range routes {
		route := &routes[i]
		if !strings.HasPrefix(route.path, segments[0]) {
			continue
		}
		pattern := strings.Split(route.path, "/")
		if !slices.EqualFunc(pattern, segments, func(p, s string) bool { return p == s || strings.HasPrefix(p, "{") }) {
			continue
		}
		if route.method != method {
			allowed = append(allowed, route.method)
			continue
		}
		for i, name := range pattern {
			value, _ := url.PathUnescape(segments[i]) // net/http has refused invalid escapes
			if err := r.bind(name, value); err != nil {
				return nil, err
			}
		}
		return route, nil
	}
	switch {
	case unsupported[segments[0]] != "":
		return nil, registry.Refuse(registry.CodeNotPermitted, "%s", unsupported[segments[0]])
	case allowed != nil:
		return nil, registry.Refuse(http.StatusMethodNotAllowed, "this path takes %s", strings.Join(allowed, " or "))
	}
	return nil, registry.Refuse(http.StatusNotFound, "the schema registry has no path %.200q; check the registry's URL, and write a / in a subject as %%2F", "/"+path)
}
