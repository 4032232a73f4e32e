package rest_test

import (
	"encoding/json"
	"strings"
	"testing"
)

const masking = `"ruleSet":{"domainRules":[{"expr":"'***'","kind":"TRANSFORM","mode":"WRITE","name":"mask","tags":["PII"],"type":"CEL_FIELD"}]}`

// withRules expands RULES and TAGS.
var withRules = strings.NewReplacer("RULES", masking, "TAGS", `"metadata":{"tags":{"**.a":["PII"]}}`).Replace

// Java's serializers register a bare schema, and run the rules of the response if it has the field schema.
// Older serializers add references to built-in imports. That must not change the version of o that newer ones find.
func TestARegistrationReturnsTheStoredSchemaWithItsRules(t *testing.T) {
	t.Parallel()
	newSite(t).run(withRules(`
		POST /subjects/c/versions {$A} => {"schemaType":"AVRO",$A,"guid":"…","id":1,"version":1}
		POST /subjects/c/versions {TAGS,RULES} => {"schemaType":"AVRO",$A,TAGS,RULES,"guid":"…","id":2,"version":2}
		POST /subjects/c/versions?normalize=false {$Spelled} => {"schemaType":"AVRO",$A,TAGS,RULES,"guid":"…","id":2,"version":2}
		POST /subjects/c/versions {$Optional} => {"schemaType":"AVRO",$Optional,TAGS,RULES,"guid":"…","id":3,"version":3}
		POST /subjects/c?deleted=false {$A} => {…"id":2,…$A,TAGS,RULES}
		PUT /mode/c {"mode":"READONLY"} => …
		POST /subjects/c/versions {$A} => {…$A,TAGS,RULES,…"version":2}

		POST /subjects/o/versions {$Inlined} => {…"version":1}
		POST /subjects/o/versions {$Inlined,ref(C c 1)} => {…"version":2}
		POST /subjects/o {$Inlined} => {…"version":1,…}
		POST /subjects/o {$Inlined,ref(C c 1)} => {…"version":2,…}
		POST /subjects/o/versions {RULES} => {…"version":3}
		POST /subjects/o/versions {$Inlined} => {"schemaType":"AVRO",$Inlined,ref(C c 1),RULES,…"version":3}
		POST /subjects/o {$Inlined} => {…"version":3,…RULES}

		POST /subjects/p/versions {$Proto,"schemaType":"PROTOBUF"} => {"schemaType":"PROTOBUF",$Proto,…}
		POST /subjects/q/versions {"schema":"syntax='proto3';message M{int32 a=1;}","schemaType":"PROTOBUF"} => {"schemaType":"PROTOBUF",$Proto,…}`))
}

// Python's client keeps the response for its deserializers, which read only descriptors.
func TestARegisteredDescriptorIsReturnedAsADescriptor(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	var stored struct{ Schema json.RawMessage }
	_ = json.Unmarshal([]byte(s.run(`POST /subjects/p/versions?format=serialized {$Proto,"schemaType":"PROTOBUF"} => {…"schema":"C…}`)), &stored)
	s.run(strings.ReplaceAll(withRules(`
		POST /subjects/p/versions {RULES} => {…$Proto,RULES,…"version":2}
		POST /subjects/p/versions {BINARY} => {"schemaType":"PROTOBUF","schema":"C…",RULES,…"version":2}
		POST /subjects/q/versions {BINARY} => {"schemaType":"PROTOBUF","schema":"C…","guid":"…","id":1,"version":1}`),
		"BINARY", `"schemaType":"PROTOBUF","schema":`+string(stored.Schema)))
}

func TestWaysToSetRulesAndTagsAreNeverIgnored(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for _, config := range []string{"defaultRuleSet", "overrideRuleSet", "defaultMetadata", "overrideMetadata"} {
		s.run(`PUT /config/c {"compatibility":"FULL","` + config + `":{"a":[]}} => !42203 ` + config)
	}
	s.run(`
		POST /subjects/c/versions {$A,"propagateSchemaTags":true,"schemaTagsToAdd":[]} => {…"version":1}
		POST /subjects/c/versions {$A,"schemaTagsToAdd":[{"tags":["PII"]}]} => !42201 schemaTagsToAdd
		POST /subjects/c/versions {$A,"schemaTagsToRemove":[{"tags":["PII"]}]} => !42201 schemaTagsToRemove
		POST /subjects/c/versions {$Tagged,"propagateSchemaTags":true} => {…"version":2}
		POST /subjects/c/versions {$Tagged,"propagateSchemaTags":true} => {…"version":2}
		POST /subjects/c/versions {$A,"propagateSchemaTags":true} => !42201 tags of version 2
		POST /subjects/c/versions {$Optional,"propagateSchemaTags":false} => {…"version":3}
		POST /subjects/p/versions {$TaggedProto,"schemaType":"PROTOBUF"} => …
		POST /subjects/p/versions {$Proto,"schemaType":"PROTOBUF","propagateSchemaTags":true} => !42201 tags of version 1`)
}

// Producers with use.latest.version follow the latest version, so an older one with those rules does not do.
func TestRulesWithoutASchemaAlwaysReachTheLatestVersion(t *testing.T) {
	t.Parallel()
	newSite(t).run(withRules(`
		POST /subjects/c/versions {$A} => {…"id":1,"version":1}
		POST /subjects/c/versions {RULES} => {…"id":2,"version":2}
		POST /subjects/c/versions {"ruleSet":{}} => {"schemaType":"AVRO",$A,"guid":"…","id":1,"version":3}
		POST /subjects/c/versions {"ruleSet":{}} => {…"version":3}
		POST /subjects/c/versions {RULES} => {…RULES,…"id":2,"version":4}
		POST /subjects/c/versions {RULES} => {…"version":4}
		POST /subjects/c/versions {$A} => {…RULES,…"version":4}
		POST /subjects/c/versions {TAGS} => {…TAGS,RULES,…"version":5}
		POST /subjects/c/versions {"ruleSet":{}} => {"schemaType":"AVRO",$A,TAGS,"guid":"…","id":4,"version":6}`))
}
