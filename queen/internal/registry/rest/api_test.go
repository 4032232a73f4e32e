//go:build long

package rest_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"queenmq/queen/broker"
	"queenmq/store/storetest"
)

func TestASchemaHasOneIDHoweverItIsSpelled(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	var first struct{ GUID string }
	_ = json.Unmarshal([]byte(s.run(`POST /subjects/c-value/versions?normalize=False {$A,"unknown":1,"id":-1} => {"schemaType":"AVRO",$A,"guid":"…","id":1,"version":1}`)), &first)
	s.run(strings.ReplaceAll(`
		POST /subjects/c-value/versions {$Spelled,"schemaType":"AVRO","references":[],"metadata":{},"ruleSet":null} => {"schemaType":"AVRO",$A,"guid":"GUID","id":1,"version":1}
		POST /subjects/a%2Fb/versions {$Spelled,"metadata":{},"ruleSet":{}} => {"schemaType":"AVRO",$A,"guid":"GUID","id":1,"version":1}
		POST /subjects/c-value/versions {$Optional} => {…"id":2,"version":2}
		POST /subjects/c-value/versions {$A} => {…"id":1,"version":1}
		POST /subjects/c-value {$Spelled} => {"subject":"c-value","version":1,"id":1,"guid":"GUID","schemaType":"AVRO",$A}
		POST /subjects/c-value {$None} => !40403
		POST /subjects/other {$A} => !40401
		POST /subjects/c-value {$Mistake} => !42201 default
		POST /subjects/other {"schemaType":"JSON","schema":"{\"type\":\"int\"}"} => !42201 type
		GET /schemas/ids/1?subject=other&format=serialized => {"id":1,"guid":"GUID","schemaType":"AVRO",$A}
		GET /schemas/guids/GUID => {"id":1,"guid":"GUID","schemaType":"AVRO",$A}
		GET /schemas/guids/GUID/ids => [{"context":".","id":1}]
		GET /schemas/guids/00000000-0000-0000-0000-000000000000 => !40403
		GET /schemas/ids/3 => !40403
		GET /schemas/ids/1/schema => {"type":"record",…}
		GET /schemas/ids/1/subjects => ["a/b","c-value"]
		GET /schemas/ids/1/versions?limit=-1 => [{"subject":"a/b","version":1},{"subject":"c-value","version":1}]
		GET /subjects/ => ["a/b","c-value"]
		GET /contexts/./subjects?limit=1 => ["a/b"]
		GET /subjects?offset=1&subjectPrefix=:*: => ["c-value"]
		GET /subjects?subjectPrefix=a => ["a/b"]
		GET /subjects/:.:c-value/versions => [1,2]
		GET /subjects/c-value/versions/-1 => {"subject":"c-value","version":2,"id":2,…$Optional}
		GET /subjects/c-value/versions/latest/schema => {"type":"record",…"default":0}]}
		GET /subjects/c-value/versions/3 => !40402
		GET /subjects/other/versions/1 => !40401
		GET /subjects/other/versions => !40401
		GET /schemas?offset=1&limit=1 => [{"subject":"c-value","version":1,"id":1,"guid":"GUID","schemaType":"AVRO",$A}]
		GET /schemas?latestOnly=True&subjectPrefix=c => [{"subject":"c-value","version":2,…}]
		GET /schemas/types => ["AVRO","JSON","PROTOBUF"]
		GET /associations/resources/-/c?resourceType=topic => []
		GET /contexts => ["."]
		GET / => {}`, "GUID", first.GUID))
}

func TestEachLevelComparesItsVersions(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	// Only the last schema of each history is checked.
	histories := [][]string{{"A", "Required"}, {"Required", "A"}, {"A", "Optional", "Required"}, {"Required", "Optional", "A"}}
	for level, accepted := range map[string]string{
		"NONE": "yyyy", "BACKWARD": "nyyy", "FORWARD": "ynyy", "FULL": "nnyy",
		"BACKWARD_TRANSITIVE": "nyny", "FORWARD_TRANSITIVE": "ynyn", "FULL_TRANSITIVE": "nnnn",
	} {
		for i, history := range histories {
			subject, last := fmt.Sprint(level, i), history[len(history)-1]
			s.run(fmt.Sprintf(`PUT /config/%s {"compatibility":"%s"} => {"compatibility":"%s"}`, subject, strings.ToLower(level), level))
			for _, schema := range history[:len(history)-1] {
				s.run(fmt.Sprintf(`POST /subjects/%s/versions {$%s} => …`, subject, schema))
			}
			want := map[byte]string{'y': "…", 'n': "!409 C.b: …(" + level + ", against version 1)"}[accepted[i]]
			s.run(fmt.Sprintf(`POST /compatibility/subjects/%s/versions {$%s} => {"is_compatible":%v}
				POST /subjects/%[1]s/versions {$%[2]s} => %[4]s`, subject, last, accepted[i] == 'y', want))
		}
	}
	s.run(`
		POST /compatibility/subjects/FULL_TRANSITIVE2/versions/latest?verbose=true {$Required} => {"is_compatible":true,"messages":[]}
		POST /compatibility/subjects/FULL_TRANSITIVE2/versions/1?verbose=true {$Required} => {"is_compatible":false,"messages":["C.b: …default…"]}
		POST /compatibility/subjects/FULL_TRANSITIVE2/versions/9 {$A} => !40402
		POST /compatibility/subjects/new/versions/1 {$A} => !40402
		POST /compatibility/subjects/new/versions/latest {$A} => {"is_compatible":true}
		DELETE /subjects/FULL_TRANSITIVE2/versions/1 => 1
		POST /subjects/FULL_TRANSITIVE2/versions {$Required} => {…"version":3}`)
}

func TestEveryFormatHasReferencesAndChecks(t *testing.T) {
	t.Parallel()
	newSite(t).run(`
		POST /subjects/o/versions {$Outer,ref(C c 1)} => !42201 does not exist
		POST /compatibility/subjects/o/versions {$Outer,ref(C c 1),"pending":[{"subject":"c","version":1,$A}]} => {"is_compatible":true}
		POST /subjects/c/versions {$A} => {…"id":1,…}
		POST /subjects/o/versions {$Outer} => !42201
		POST /subjects/o/versions {$Outer,ref(C c -1)} => {…"id":2,…}
		GET /schemas/ids/2 => {…$Outer,ref(C c 1)}
		POST /subjects/o {$Inlined} => {…"id":2,…}
		POST /subjects/t/versions {$Top,ref(O o 1)} => {…"id":3,…}
		POST /compatibility/subjects/o/versions {$Outer,ref(C c 2),"pending":[{"subject":"c","version":2,$Required}]} => {"is_compatible":false}
		GET /subjects/c/versions/latest/referencedby => [2]
		POST /compatibility/subjects/x/versions {$Top,"references":[{"name":"O","subject":"o","version":1},{"name":"P","subject":"p","version":1}],` +
		`"pending":[{"subject":"c","version":2,$Optional},{"subject":"p","version":1,$String,ref(C c 2)}]} => {"is_compatible":true}

		POST /subjects/lib%2Fm.proto/versions {$Proto,"schemaType":"PROTOBUF"} => {…"id":4,…}
		POST /subjects/lib%2Fm.proto/versions {$Retyped,"schemaType":"PROTOBUF"} => !409 M.a
		POST /subjects/n/versions {$Importer,"schemaType":"PROTOBUF",ref(lib/m.proto c 1)} => !42201 has the type AVRO
		POST /subjects/n/versions {$Importer,"schemaType":"PROTOBUF",ref(lib/m.proto lib/m.proto 1)} => {…"id":5,…}
		GET /schemas/ids/5/schema => syntax = …
		GET /schemas/ids/5/schema?format=serialized => C…
		POST /subjects/n/versions {$A} => !409 from PROTOBUF to AVRO

		POST /subjects/j/versions {$Object,"schemaType":"JSON"} => …
		POST /subjects/r/versions {$Ref,"schemaType":"JSON",ref(object.json j 1)} => {…"id":7,"version":1}
		POST /subjects/r/versions {$Ref,"schemaType":"JSON"} => !42201 object.json
		POST /subjects/j/versions {$Property,"schemaType":"JSON"} => !409 zip
		PUT /config/j {"compatibilityPolicy":"lenient"} => {"compatibilityPolicy":"LENIENT"}
		POST /subjects/j/versions {$Property,"schemaType":"JSON"} => …
		POST /subjects/r/versions {$Ref,"schemaType":"JSON",ref(object.json j 2)} => !409 zip`)
}

func TestDeletionKeepsTheMeaningOfIDs(t *testing.T) {
	t.Parallel()
	newSite(t).run(`
		POST /subjects/c/versions {$A} => …
		POST /subjects/c/versions {$Optional} => …
		DELETE /subjects/c/versions/2?permanent=true => !40407
		DELETE /subjects/c/versions/latest => 2
		DELETE /subjects/c/versions/2 => !40406
		DELETE /subjects/c/versions/7 => !40402
		GET /subjects/c/versions => [1]
		GET /subjects/c/versions?deleted=true => [1,2]
		GET /subjects/c/versions?deletedOnly=true => [2]
		GET /subjects/c/versions/2 => !40402
		GET /subjects/c/versions/2?deleted=true => {…"deleted":true,…}
		GET /subjects/c/versions/latest?deleted=true => {…"version":1,…}
		GET /schemas/ids/2 => {…$Optional}
		POST /subjects/c {$Optional} => !40403
		POST /subjects/c?deleted=true {$Optional} => {…"version":2,…}
		POST /subjects/o/versions {$Outer,ref(C c 2)} => !42201 is deleted
		POST /subjects/c/versions {$Optional} => {…"id":2,"version":3}
		DELETE /subjects/c/versions/2?permanent=true => 2
		GET /schemas/ids/2 => {…$Optional}

		POST /subjects/o/versions {$Outer,ref(C c 1)} => {…"id":3,…}
		DELETE /subjects/c => !42206 version 1 of "o" refers
		DELETE /subjects/o?permanent=true => !40405
		DELETE /subjects/o => [1]
		DELETE /subjects/o => !40404
		GET /subjects => ["c"]
		GET /subjects?deletedOnly=true => ["o"]
		PUT /config/c {"compatibility":"FULL"} => …
		DELETE /subjects/c => [1,3]
		GET /config/c => !40408
		DELETE /subjects/c?permanent=true => !42206 permanently
		DELETE /subjects/o?permanent=true => [1]
		DELETE /subjects/c?permanent=true => [1,3]
		DELETE /subjects/c => !40401
		GET /subjects?deleted=true => []
		GET /schemas/ids/1 => !40403

		POST /subjects/c/versions {$None} => {…"id":4,"version":1}
		POST /subjects/o/versions {$Outer,ref(C c 1)} => {…"id":5,"version":1}
		POST /subjects/again/versions {$A} => {…"id":1,"version":1}
		GET /schemas/ids/1 => {…$A}

		POST /subjects/j/versions {$Object,"schemaType":"JSON"} => …
		POST /subjects/j/versions {$Ref,"schemaType":"JSON",ref(object.json j 1)} => {…"id":7,…}
		DELETE /subjects/j => [1,2]
		DELETE /subjects/j?permanent=true => [1,2]
		POST /subjects/j/versions {$Property,"schemaType":"JSON"} => …
		POST /subjects/j/versions {$Ref,"schemaType":"JSON",ref(object.json j 1)} => {…"id":9,…}`)
}

func TestSettingsAreInheritedAndEnforced(t *testing.T) {
	t.Parallel()
	newSite(t).run(`
		GET /config => {"compatibilityLevel":"BACKWARD"}
		PUT /config {"compatibility":"FULL","alias":null} => {"compatibility":"FULL"}
		GET /subjects?deleted=true => []
		GET /config/c => !40408
		GET /config/c?defaultToGlobal=true => {"compatibilityLevel":"FULL"}
		PUT /config/c {"compatibility":"NONE"} => …
		PUT /config/c {"normalize":true} => {"normalize":true}
		DELETE /config/c => {"compatibilityLevel":"NONE","normalize":true}
		DELETE /config/c => !40401
		POST /subjects/c/versions {$A} => …
		POST /subjects/c/versions {$None} => !409 FULL
		DELETE /config => {"compatibilityLevel":"FULL"}
		PUT /config {"compatibility":"SOME"} => !42203 one of BACKWARD,
		PUT /config {} => !42203
		PUT /config {"compatibility":"FULL","defaultRuleSet":{"domainRules":[]}} => !42203 defaultRuleSet

		GET /mode => {"mode":"READWRITE"}
		GET /mode/c => !40409
		PUT /mode {"mode":"WRITE"} => !42204
		PUT /mode {"mode":"readonly"} => {"mode":"READONLY"}
		POST /subjects/c/versions {$A} => {…"id":1,…}
		POST /subjects/c/versions {$Optional} => !42205 READONLY
		POST /subjects/c/import {$Optional,"id":5} => !42205 READONLY
		DELETE /subjects/c => !42205
		PUT /config/c {"compatibility":"NONE"} => !42205
		PUT /mode/c {"mode":"READWRITE"} => …
		POST /subjects/c/versions {$Optional} => …
		PUT /mode {"mode":"READONLY_OVERRIDE"} => …
		POST /subjects/c/versions {$None} => !42205 READONLY_OVERRIDE
		DELETE /mode/c => {"mode":"READWRITE"}
		DELETE /mode => {"mode":"READONLY_OVERRIDE"}

		POST /subjects/c/versions {$A,"version":3} => !42201 already version 1
		POST /subjects/c/versions {$A,"id":9} => !42207
		POST /subjects/c/versions {$None,"id":9} => !42205 not in the mode IMPORT
		POST /subjects/c/versions {$None,"version":9} => !42201 is 3
		PUT /mode/c {"mode":"IMPORT"} => !42205 force
		PUT /mode/c?force=True {"mode":"IMPORT"} => …
		POST /subjects/c/versions {$String} => !42205 give the schema an id
		POST /subjects/c/versions {$String,"id":9,"version":7} => {…"id":9,"version":7}
		POST /subjects/c/versions {$None,"id":10} => {…"id":10,"version":8}
		POST /subjects/c/versions {$None,"id":10} => {…"id":10,"version":8}`)
}

func TestMetadataAndRulesAreStoredAndInherited(t *testing.T) {
	t.Parallel()
	newSite(t).run(`
		POST /subjects/c/versions {$A} => {…"id":1,…}
		POST /subjects/c/versions {"metadata":{"properties":{"confluent:version":"2","major":"1\u0000"}},"ruleSet":{"domainRules":[{"name":"r"}]}} => {…"id":2,"version":2}
		POST /subjects/c/versions {$A} => {…"id":2,"version":2}
		POST /subjects/c {$A,"ruleSet":{"migrationRules":[],"domainRules":[{"name":"r","disabled":false,"tags":null}]}} => {…"version":2,…}
		POST /subjects/c/versions {$Optional} => {…"id":3,"version":3}
		GET /schemas/ids/3 => {…$Optional,"metadata":{"properties":{"major":"1\u0000"}},"ruleSet":{"domainRules":[{"name":"r"}]}}
		PUT /config/c {"compatibilityGroup":"major"} => …
		POST /subjects/c/versions {$String} => !409
		POST /subjects/c/versions {$String,"metadata":{"properties":{"major":"2"}},"ruleSet":{}} => {…"id":4,…}
		GET /schemas/ids/4 => {…"major":"2"}}}
		GET /subjects/c/metadata?key=major&value=1%00 => {…"version":3,…}
		GET /subjects/c/metadata?key=major&value=3 => !40403`)
}

func TestImportKeepsIDsAndRefusesConflicts(t *testing.T) {
	t.Parallel()
	last := newSite(t).run(strings.ReplaceAll(`
		POST /subjects/trial/versions {$String} => {…"id":1,…}
		POST /subjects/c/import {$A,"id":1,"version":1,"dryRun":true} => !42205 another schema here, in version 1 of "trial";
		DELETE /subjects/trial => …
		DELETE /subjects/trial?permanent=true => …
		POST /subjects/c/import {$A,"id":1,"version":1} => !42205 --reuse-deleted-ids
		POST /subjects/o/import {$Outer,ref(C c 1),"id":5,"version":3,"dryRun":true,"pending":[{"subject":"c","version":1,$A}]} => {"changed":true}
		GET /subjects?deleted=true => []
		POST /subjects/c/import {$A,"id":1,"version":1,"reuseDeletedIds":true} => {"changed":true}
		POST /subjects/c/import {$A,"id":1,"version":1} => {"changed":false}
		POST /subjects/c/import {$A,"id":1,"version":1,"guid":"GUID"} => {"changed":true}
		POST /subjects/c/import {$A,"id":1,"version":1,"guid":"GUID","deleted":true} => {"changed":false,"stillLive":true}
		DELETE /subjects/c => [1]
		POST /subjects/c/import {$A,"id":1,"version":1,"guid":"GUID"} => {"changed":false}
		GET /schemas/guids/GUID => {"id":1,"guid":"GUID",…$A}
		POST /subjects/o/import {$Outer,ref(C c 1),"id":5,"version":3} => {"changed":true}
		POST /subjects/o/import {$Outer,ref(C c 1),"id":5,"version":3,"dryRun":true,"pending":[{"subject":"c","version":1,$A}]} => {"changed":false}
		POST /subjects/c/import {$None,"id":6,"version":2,"guid":"GUID"} => !42205 guid
		POST /subjects/c/import {$None,"id":6,"version":1} => !42207 has the id 1 here
		POST /subjects/o/import {$String,"id":17,"deleted":true} => {"changed":true}
		GET /subjects/o/versions => [3]
		GET /schemas/ids/17 => {…$String}
		POST /subjects/c/import {$None,"version":2} => !42201 needs an id
		POST /subjects/c/import {$Spelled,"id":6,"version":2} => {"changed":true}
		POST /subjects/c/versions {$A} => {…"id":6,"version":2}
		POST /subjects/c/versions {$Mistake} => !42201 default
		POST /subjects/c/import {$Mistake,"id":7,"version":2147483647} => {"changed":true}
		POST /subjects/c/versions {$Mistake} => {…"id":7,…}
		POST /subjects/c {$Mistake} => {…"id":7,…}
		POST /subjects/c/versions {$None} => !42202 highest
		POST /subjects/new/versions {$None} => …`, "GUID", "0123abcd-0000-0000-0000-000000000001"))
	var next struct{ ID int }
	if err := json.Unmarshal([]byte(last), &next); err != nil || next.ID < 100_000_000 {
		t.Errorf("the first schema after an import got %s, which the source may use too", last)
	}
}

func TestServerMetadataNamesTheClusterAndTheRelease(t *testing.T) {
	t.Parallel()
	s := newSite(t, func(c *broker.Config) { c.Version = "1.2.3" })
	var status struct{ ClusterID string }
	got, _ := s.send("GET", s.brokers[0].HTTPURL()+"/status", "")
	if err := json.Unmarshal([]byte(got[4:]), &status); err != nil || status.ClusterID == "" {
		t.Fatal(got)
	}
	for range s.brokers {
		s.run(`GET /v1/metadata/id => {"id":"","scope":{"clusters":{"kafka-cluster":"` + status.ClusterID + `","schema-registry-cluster":"schema-registry"},"path":[]}}`)
	}
	s.run(`GET /v1/metadata/version => {"commitId":"unknown","version":"1.2.3"}`)
}

func TestRegistryPortServesNothingElse(t *testing.T) {
	t.Parallel()
	s := newSite(t, func(c *broker.Config) { c.HTTPPathPrefix, c.Insecure = "/queen", true })
	own, shared := s.brokers[1].RegistryURL(), s.brokers[1].HTTPURL()
	for url, want := range map[string]string{
		own + "/livez": "200", own + "/metrics": `404 {"error_code":404`, own + "/console/": "404", own + "/api/v1/users": "404",
		shared + "/queen/registry/subjects": "200 []", shared + "/registry": "200 {}", shared + "/subjects": `404 {"error":`, shared + "/registry2": `404 {"error":`,
	} {
		if got, _ := s.send("GET", url, ""); !strings.HasPrefix(got, want) {
			t.Errorf("GET %s: %.100s, want %s", url, got, want)
		}
	}
}

func TestAnUnusedRegistryMakesNoSQLCall(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t, "log_statement=all")
	db := server.Config(t, nil)
	reads := func() int {
		log, _ := os.ReadFile(filepath.Join(server.Dir, "log"))
		return strings.Count(string(log), "FROM registry_")
	}
	migrated := reads()
	s := newSiteOn(t, db)
	for _, b := range s.brokers {
		s.send("POST", b.HTTPURL()+"/api/v1/push", `{"items":[{"queue":"q","payload":1}]}`)
		for _, path := range []string{"/console/", "/console/topic?topic=q", "/metrics"} {
			s.send("GET", b.HTTPURL()+path, "")
		}
	}
	unused := reads()
	s.run(`GET /subjects => []`)
	if unused != migrated || reads() == unused {
		t.Errorf("PostgreSQL logged %d reads of the registry before its first use, and %d for that", unused-migrated, reads()-unused)
	}
}

func TestAPendingVersionAffectsNoLaterRequest(t *testing.T) {
	t.Parallel()
	check := `POST /compatibility/subjects/t/versions {$Top,ref(O o 1),"pending":[{"subject":"c","version":1,$None}]} => …`
	newSite(t).run(`
		POST /subjects/c/versions {$A} => …
		POST /subjects/o/versions {$Outer,ref(C c 1)} => …
		` + check + `
		POST /subjects/t/versions {$Top,ref(O o 1)} => {…"id":3,…}
		POST /subjects/u/versions {$Top,ref(O o 1)} => {…"id":3,…}`)
}
