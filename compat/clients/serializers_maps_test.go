//go:build clients

package clients

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
)

// After the map, Order has the index 1 if the map's entry type counts, and otherwise Refund has it.
const (
	mapField = `map<string, string> labels = 1;`
	javasMap = `repeated .shop.Events.LabelsEntry labels = 1; message LabelsEntry { option map_entry = true; string key = 1; string value = 2; }`
	nested   = `message Order { %s amount = 1; } message Refund { int32 refunded = 1; }`
	uses     = `Order order = 2; Refund refund = 3;`
)

// eventsFile returns the Protobuf files whose message Events has these members.
func eventsFile(members string) schemaFiles {
	f := formats[slices.IndexFunc(formats, func(f schemaFiles) bool { return f.format == sr.TypeProtobuf })]
	f.order = `syntax = "proto3"; package shop; import "people/customer.proto"; option go_package = "example.com/%s";
		message Order {} message Events { ` + members + ` }`
	f.value = `{"amount":%s}`
	return f
}

func startMapsSite(t *testing.T) (registrySite, *sr.Client) {
	site := startRegistrySite(t)
	site.registerFiles(t)
	admin, err := sr.NewClient(sr.URLs(site.urls[0]), sr.BasicAuth(site.Admin.User, site.Admin.Password))
	must(t, err)
	return site, admin
}

func TestSerializersReadAMessageAfterAMap(t *testing.T) {
	site, admin := startMapsSite(t)
	python, golang, js := serializers[0], serializers[1], serializers[2]

	// Each subject gets its first version from its name. Then all others write to it.
	var jobs, written []job
	for _, mode := range []string{"register", "lookup"} {
		for _, first := range []string{"file", "java", python.name, golang.name, js.name} {
			j := eventsFile(mapField+uses+nested).job(t, "maps-"+mode+"-"+first, original)
			j.Mode, j.name = "register", mode+" after "+first
			switch i := slices.IndexFunc(serializers, func(s serializer) bool { return s.name == first }); first {
			case "file":
				_, err := admin.CreateSchema(t.Context(), j.Topic+"-value", j.Schema)
				must(t, err)
			case "java":
				written = append(written, writeAsJava(t, admin, j))
			case golang.name: // Its text does not show where the map stood, so another producer must come first.
				refused := j
				refused.wantError = "several nested messages"
				site.run(t, golang, []job{refused})
				written = append(written, site.run(t, python, []job{j})...)
			default:
				written = append(written, site.run(t, serializers[i], []job{j})...)
			}
			j.Mode = mode
			jobs = append(jobs, j)
		}
	}
	for _, s := range []serializer{python, js, golang} {
		written = append(written, site.run(t, s, jobs)...)
	}
	for _, j := range jobs {
		written = append(written, writeAsJava(t, admin, j))
	}
	site.readWithConfluent(t, written)
}

func TestSerializersReadARecordTypeOnlyBeforeAMap(t *testing.T) {
	site, admin := startMapsSite(t)
	refused := eventsFile(mapField+nested).job(t, "maps", original)
	refused.Mode, refused.name, refused.wantError = "register", "after a map", "shop.Events.Order follows a map"
	moved := eventsFile(nested+mapField).job(t, "maps", original)
	for _, s := range serializers[:3] {
		site.run(t, s, []job{refused})
	}
	_, err := admin.CreateSchema(t.Context(), moved.Topic+"-value", moved.Schema)
	must(t, err)
	var jobs, written []job
	for _, mode := range []string{"register", "lookup", "latest"} {
		moved.Mode, moved.name = mode, mode
		jobs = append(jobs, moved)
	}
	for _, s := range serializers[:3] {
		written = append(written, site.run(t, s, jobs)...)
	}
	site.readWithConfluent(t, written)
}

func (site registrySite) readWithConfluent(t *testing.T, written []job) {
	for _, s := range serializers[:3] {
		t.Logf("%s read %d of %d records", s.name, len(site.run(t, s, s.reads(written))), len(written))
	}
}

// writeAsJava replays Java's serializer for a generated class. The record has the indexes 1 and 1, and the amount 7.
func writeAsJava(t *testing.T, client *sr.Client, j job) job {
	j.Client, j.Schema.Schema = "java", strings.Replace(j.Schema.Schema, mapField, javasMap, 1)
	var id int
	var err error
	if j.Mode == "lookup" {
		var found sr.SubjectSchema
		found, err = client.LookupSchema(t.Context(), j.Topic+"-value", j.Schema)
		id = found.ID
	} else {
		id, err = client.RegisterSchema(t.Context(), j.Topic+"-value", j.Schema, -1, -1)
	}
	must(t, err)
	j.Payload = append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), 4, 2, 2, 8, 7)
	return j
}
