package rest_test

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/broker"
)

func TestLoginsAndACLsApply(t *testing.T) {
	t.Parallel()
	ca, issuer := accesstest.NewCA(t), accesstest.NewIssuer(t)
	cert := ca.Issue(t, "broker")
	s := newSite(t, func(c *broker.Config) {
		c.HTTPAddr, c.RegistryAddr = "https://"+anyPort, strings.Replace(c.RegistryAddr, anyPort, "https://"+anyPort, 1)
		c.TLSCert, c.TLSKey, c.AdminPassword = cert.CertFile, cert.KeyFile, "secret"
		c.JWTKeys, c.JWTIssuer, c.JWTAudience = issuer.Config.Keys, issuer.Config.Issuer, issuer.Config.Audience
	})
	s.client.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool, ServerName: "localhost"}}
	s.run("GET /subjects => !40101\nGET /schemas/ids/1 => !40101")

	logInAsAdmin := func() {
		s.header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("admin:secret")))
	}
	logInAsAdmin()
	deny := accesstest.Allow("consumer", access.Describe, access.Topic("closed"))
	deny.Permission = access.Deny
	blind := accesstest.Allow("blind", access.Describe, access.Topic("c"))
	blind.Permission = access.Deny
	acls, _ := json.Marshal(map[string]any{"acls": []access.ACL{
		accesstest.Allow("producer", access.Write, access.Topic("c")), accesstest.Allow("producer", access.Write, access.Topic("lib/own.proto")),
		accesstest.Allow("consumer", access.Read, access.Topic("c")), accesstest.Allow("owner", access.All, access.Topic("c")), deny,
		accesstest.Allow("producer", access.Describe, access.Topic("shared")), accesstest.Allow("producer", access.Describe, access.Topic("wrapper")),
		accesstest.Allow("producer", access.Describe, access.Topic("masked")), accesstest.Allow("typed", access.Describe, access.Topic("b.proto")),
		accesstest.Allow("blind", access.Write, access.Topic("c")), blind,
	}})
	if got, _ := s.send("POST", s.brokers[0].HTTPURL()+"/api/v1/acls", string(acls)); got[0] != '2' {
		t.Fatal(got)
	}
	s.run(`
		POST /subjects/private-value/import {$A,"id":1,"guid":"00000000-0000-0000-0000-000000000001"} => …
		POST /subjects/private-key/import {$String,"id":2} => …
		POST /subjects/shared/import {$Optional,"id":3} => …
		POST /subjects/closed/import {$None,"id":4} => …
		POST /subjects/wrapper/import {$Outer,ref(C private-value 1),"id":5} => …
		POST /subjects/masked/import {$Outer,ref(C private-value 1),"id":6,` + masking + `} => …`)
	as := func(user, script string) {
		t.Helper()
		s.header.Set("Authorization", "Bearer "+issuer.Token(t, user, nil))
		s.run(script)
	}
	as("producer", `
		POST /subjects/c-key/versions {$String} => {…"id":2,…}
		POST /subjects/private-value/versions {$A} => !40301 write permission on topic "private",
		POST /subjects/c-value/versions {$Outer,ref(C private-value 1)} => !40301
		POST /subjects/shared/versions {$Optional} => {…"id":3,…}
		POST /subjects/wrapper/versions {$Inlined} => {…"id":5,…}
		POST /subjects/masked/versions {$Inlined} => !40301 on topic "private"
		POST /subjects/shared/versions {$A} => !40301 write permission…queen schema register
		POST /subjects/lib%2Fown.proto/versions {$Required} => …
		POST /subjects/c-value/versions {$Outer,ref(C shared 1)} => …
		PUT /config/c-value {"compatibility":"NONE"} => !40301
		PUT /config/c-value {"compatibility":"BACKWARD"} => {"compatibility":"BACKWARD"}
		GET /config/c-value => !40408
		PUT /config/c-value {"compatibility":"BACKWARD","compatibilityPolicy":"LENIENT"} => !40301
		PUT /config/shared {"compatibility":"BACKWARD"} => !40301
		PUT /config {"compatibility":"BACKWARD"} => !40301
		DELETE /subjects/c-value => !40301`)
	as("consumer", `
		GET /subjects => ["c-key","c-value","shared"]
		GET /schemas?subjectPrefix=p => []
		GET /schemas/ids/2 => {…$String}
		GET /schemas/ids/2/subjects => ["c-key"]
		GET /schemas/ids/3 => {…$Optional}
		GET /schemas/ids/1?subject=c-value => !40301 on a topic whose subject has the schema 1
		GET /schemas/ids/1/versions => !40301
		GET /schemas/guids/00000000-0000-0000-0000-000000000001/ids => !40301
		GET /schemas/ids/4 => !40301
		GET /subjects/private-value/versions => !40301
		GET /subjects/private-value/versions/1 => !40301
		GET /subjects/private-value/metadata => !40301
		GET /subjects/absent-value/versions/1 => !40301
		POST /compatibility/subjects/wrapper/versions {$String} => !40301
		GET /config/private-value => !40301
		POST /subjects/private-value {$A} => !40301
		POST /compatibility/subjects/private-value/versions {$A} => !40301
		POST /compatibility/subjects/c-key/versions {$A} => {"is_compatible":false}
		POST /subjects/c-key/versions {$A} => !40301`)
	as("blind", `POST /subjects/c-value/versions {`+masking+`} => !40301 describe`)
	as("stranger", `
		GET /subjects => []
		GET /schemas/ids/3 => !40301`)
	logInAsAdmin()
	s.run(`
		POST /subjects/private-com.shop.Salary/versions {$String} => …
		POST /subjects/c-eu-com.shop.Order/versions {$String} => …
		POST /subjects/my-types.proto/versions {$String} => …
		POST /subjects/my-lib%2Fmoney/versions {$String} => …`)
	as("producer", `
		POST /subjects/c-com.shop.Order/versions {$String} => …
		POST /subjects/private-com.shop.Bonus/versions {$String} => !40301 on topic "private"`)
	as("consumer", `
		GET /subjects => ["c-com.shop.Order","c-key","c-value","shared"]
		GET /subjects/c-com.shop.Order/versions => [1]
		GET /subjects/private-com.shop.Salary/versions/1 => !40301 on topic "private"
		GET /subjects/c-eu-com.shop.Order/versions/1 => !40301 on topic "c-eu"`)
	logInAsAdmin()
	file := func(name, imports string) string {
		if imports == "" {
			return `{"schemaType":"PROTOBUF","schema":"message ` + name + ` {}"}`
		}
		return `{"schemaType":"PROTOBUF","schema":"import '` + imports + `'; message ` + name + ` {}","references":[{"name":"` + imports + `","subject":"` + imports + `","version":1}]}`
	}
	s.run(`
		POST /subjects/com.acme.Bonus/import {"schema":"\"double\"","id":61} => …
		POST /subjects/a.proto/versions ` + file("A", "") + ` => …
		POST /subjects/b.proto/versions ` + file("B", "a.proto") + ` => …
		POST /subjects/c.proto/versions ` + file("C", "") + ` => …
		POST /subjects/private-hr.Pay/versions ` + file("Pay", "c.proto") + ` => …`)
	as("producer", `POST /subjects/c-shop.Item/versions `+file("Item", "b.proto")+` => !40301 describe permission on topic "b.proto"`)
	as("typed", `GET /subjects => ["a.proto","b.proto"]`)
	logInAsAdmin()
	s.run(`POST /subjects/c-shop.Item/versions ` + file("Item", "b.proto") + ` => …
		DELETE /subjects/c-shop.Item => [1]`)
	as("consumer", `
		GET /subjects => ["a.proto","b.proto","c-com.shop.Order","c-key","c-value","shared"]
		GET /subjects/a.proto/versions/1 => …
		GET /subjects/c.proto/versions/1 => !40301
		GET /subjects/com.acme.Bonus/versions/1 => !40301 on topic "com.acme.Bonus"
		GET /schemas/ids/61 => !40301`)
	as("owner", `
		PUT /config {"compatibility":"NONE"} => !40301 cluster
		PUT /mode/c-value?force=true {"mode":"IMPORT"} => …
		POST /subjects/c-value/versions {$None,"id":50} => !40301 cluster
		POST /subjects/c-value/import {$None,"id":50} => !40301 cluster
		POST /import => !40301 cluster
		DELETE /subjects/c-value => [1]`)
}
