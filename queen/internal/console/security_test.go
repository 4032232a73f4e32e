//go:build long

package console

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/internal/httpapi"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// routePermissions lists what each route needs for topic t and group g.
var routePermissions = map[string]string{
	"GET /login": "", "POST /login": "", "POST /logout": "",
	"GET /": "", "GET /topics": "", "GET /topics/new": "", "GET /groups": "", "GET /dead-letters": "", "GET /transactions": "", "GET /timers": "",
	"GET /topics/mirrors": "", "GET /schemas": "", "GET /schemas/id": "",

	"GET /find":                "read:topic",
	"POST /topics/new-jobs":    "create:topic",
	"POST /topics/new":         "create:topic",
	"GET /topic":               "describe:topic",
	"GET /topic/value":         "read:topic",
	"GET /topic/send":          "write:topic",
	"POST /topic/send":         "write:topic",
	"GET /topic/partitions":    "describe:topic",
	"POST /topic/partitions":   "alter:topic",
	"GET /topic/schemas":       "describe:topic",
	"GET /schemas/subject":     "describe:topic",
	"GET /topic/groups":        "describe:topic",
	"GET /topic/settings":      "describe-configs:topic",
	"POST /topic/settings":     "alter-configs:topic",
	"POST /topic/delete":       "delete:topic",
	"GET /topic/dead-letters":  "read:topic read:group",
	"POST /topic/replay":       "read:topic write:topic",
	"POST /topic/purge":        "delete:topic",
	"GET /topic/timers":        "read:topic",
	"GET /topic/timer":         "read:topic",
	"POST /topic/cancel-timer": "write:topic",
	"GET /group":               "describe:group describe:topic",
	"POST /group/reset":        "read:group read:topic",
	"POST /group/delete":       "delete:group",
	"POST /transactions/abort": "alter:cluster",
	"GET /users":               "describe:cluster",
	"POST /users":              "alter:cluster",
	"POST /users/password":     "alter:cluster",
	"POST /users/disable":      "alter:cluster",
	"POST /users/enable":       "alter:cluster",
	"POST /users/delete":       "alter:cluster",
	"GET /acls":                "describe:cluster",
	"POST /acls":               "alter:cluster",
	"POST /acls/delete":        "alter:cluster",

	"GET /topic/jobs":         "read:topic read:group",
	"GET /topic/job":          "read:topic read:group",
	"GET /topic/job-summary":  "read:topic",
	"POST /topic/retry-job":   "read:topic read:group",
	"POST /topic/retry-jobs":  "read:topic read:group",
	"POST /topic/cancel-jobs": "read:topic read:group",
	"POST /topic/cancel-job":  "read:topic read:group",
	"POST /group/pause":       "read:topic read:group",
	"POST /group/resume":      "read:topic read:group",

	"POST /group/delete-in-topic": "delete:group read:topic",

	"GET /topic/purge-messages":  "delete:topic",
	"POST /topic/purge-messages": "delete:topic",
}

func TestEveryRouteChecksLoginCSRFAndACLs(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addTopic("t", 1)
	s.addUser("u")
	user, stranger := s.logIn("u"), visit(t, s.loginURL)
	resources := map[string]access.Resource{"topic": access.Topic("t"), "group": access.Group("g"), "cluster": access.Cluster()}
	grant := func(acls ...access.ACL) {
		must(s.cfg.Access.DeleteACLs(t.Context(), nil, []access.Filter{access.AnyACL()}))
		check(s.cfg.Access.CreateACLs(t.Context(), nil, acls))
	}
	for key := range s.routes {
		needs, listed := routePermissions[key]
		if !listed {
			t.Errorf("%s is not in routePermissions", key)
		}
		method, path, _ := strings.Cut(key, " ")
		send := func(v *visitor) response {
			if method == "POST" {
				return v.post(path, "topic", "t", "queue", "t", "group", "g")
			}
			return v.get(path, "topic", "t", "group", "g", "id", "x", "subject", "t-value")
		}
		if got := send(stranger); !strings.Contains(got.text(), "Use a token instead") || strings.Contains(got.html, "<nav") {
			t.Errorf("%s without login ends at %s", key, got.url)
		}
		if method == "POST" {
			v := visit(t, s.url)
			v.do("POST", link(path), "csrf=").want(403, "form has expired")
			v.post(path, "csrf", "wrong").want(403, "form has expired")
			v.header.Set("Sec-Fetch-Site", "same-site")
			v.post(path).want(403, "another origin")
		}
		if needs == "" {
			continue
		}
		var acls []access.ACL
		for need := range strings.FieldsSeq(needs) {
			op, kind, _ := strings.Cut(need, ":")
			acl := accesstest.Allow("u", 0, resources[kind])
			check(acl.Operation.UnmarshalText([]byte(op)))
			acls = append(acls, acl)
		}
		grant(acls...)
		if got := send(user); got.status == 403 || got.status >= 500 {
			t.Errorf("%s with %s: %s", key, needs, got.text())
		}
		for _, denied := range acls {
			denied.Permission = access.Deny
			grant(append(slices.Clone(acls), denied, accesstest.Allow("u", access.All, access.Resource{Kind: denied.Kind, Name: denied.Name}))...)
			send(user).want(403, "needs the "+denied.Operation.String()+" permission")
		}
	}

	v := visit(t, s.url)
	if policy := v.get("/absent").want(404).header.Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") {
		t.Errorf("policy %q", policy)
	}
	v.do("GET", "/console/static/..%2fconsole.go", "").want(404)
	v.post("/users", "name", strings.Repeat("x", formBytesMax)).want(413, "64 KiB")
	v.header.Set("Accept", "text/html")
	v.do("GET", "/", "").want(200, "Overview")
	v.header.Set("Host", "other.test")
	v.header.Set("Sec-Fetch-Site", "same-origin")
	v.get("/topics").want(403, "host_not_allowed")
	monitor := visit(t, s.listen(httpapi.Listener{Monitoring: true}))
	monitor.get("/topics").want(404)
	monitor.header.Set("Accept", "text/html")
	monitor.do("GET", "/", "").want(404, "for monitoring only")
}

func TestPagesHideAndEscape(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	const markup = `../"'><img src=x>&#?`
	text := []byte(markup)
	for _, topic := range []string{markup, "secret"} {
		m := queentype.Message{Queue: topic, Partition: markup, ID: text, Key: text, Value: text, Headers: []queentype.Header{{Key: markup, Value: text}}}
		s.push(m, queentype.Message{Queue: topic, Partition: markup, Value: []byte("secret")})
		s.reject(topic, markup, markup, 1)
		s.reject(topic, "secret", "", 1)
		must(s.engine.Timers(t.Context(), []queentype.TimerOp{{Queue: topic, Key: markup, Partition: markup, ID: []byte(markup + "2"), RecordKey: text, Payload: text, Headers: m.Headers, Delay: time.Hour}}))
	}
	s.begin(markup, "secret")
	s.begin("secret", "secret")
	s.addUser(markup, accesstest.Allow(markup, access.Describe, access.TransactionalID(markup)), accesstest.Allow(markup, access.Describe, access.Topic(markup)),
		accesstest.Allow(markup, access.Describe, access.Group(markup)), accesstest.Allow(markup, access.Describe, access.Cluster()))
	admin, viewer := visit(t, s.url), s.logIn(markup)
	schema := s.register(markup+"-value", intRecord("R"))
	s.register("secret-value", intRecord("R"))
	params := []any{"subject", schema.Subject, "schema", schema.ID, "topic", markup, "group", markup, "id", markup, "user", markup, "timer", markup}
	for key := range s.routes {
		switch method, path, _ := strings.Cut(key, " "); {
		case method == "POST":
			admin.post(path, params...).lacks("<img src=x")
		case path != "/topic/value":
			admin.get(path, params...).want(200).lacks("<img src=x")
			viewer.get(path, params...).lacks("secret")
		}
	}
	admin.get("/topic", "topic", markup).want(200, "Key "+markup, "Headers "+markup+" "+markup)
	viewer.get("/topics").want(200, markup).lacks("Create topic")
	viewer.get("/groups").want(200, markup)
}

func TestLoginUsersAndACLs(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addTopic("orders", 1)
	admin, v := visit(t, s.url), visit(t, s.loginURL)
	password := admin.post("/users", "name", "ann").want(200).all(`id="password">(\w+)`)[0]
	admin.post("/users", "name", "ann", "password", testPassword).want(409, "already exists").lacks(testPassword)
	admin.post("/users/delete", "user", "ANONYMOUS", "confirm", "ANONYMOUS").want(409, "last superuser")

	v.post("/login", "user", "ann", "password", "mistyped").want(403, "invalid credentials").lacks("mistyped")
	for next, want := range map[string]string{"/console/groups?q=a": "/console/groups?q=a", s.url + "/console/find": "/console/find", "/console/../livez": "/console/topics"} {
		if got := v.post("/login", "user", "ann", "password", password, "next", next).want(200).url.String(); got != s.loginURL+want {
			t.Errorf("next=%s leads to %s", next, got)
		}
	}
	acl := []any{"principal", "User:ann", "permission", "allow", "operation", "read", "kind", "topic", "pattern", "prefixed", "name", "ord", "host", "*"}
	admin.post("/acls", append(acl, "name", "ord*")...).want(200, "may match nothing", "without the *")
	admin.post("/acls", append(acl, "principal", "Role:*")...).want(400, "Role:NAME")
	admin.post("/acls", append(acl, "principal", "ann", "host", "")...).want(200, "User:ann allow read topic ord prefix *")
	admin.post("/acls/delete", acl...).want(200, "Delete this ACL?")
	page := v.get("/topic", "topic", "orders").want(200)
	admin.post("/acls/delete", append(acl, "confirm", "yes")...).want(200, "No ACLs")
	v.get("/topic", "topic", "orders").want(403)

	const loginForm = "Use a token instead"
	cookies := v.client.Jar.Cookies(page.url)
	v.post("/logout").want(200, loginForm)
	kept := visit(t, s.loginURL)
	kept.client.Jar.SetCookies(page.url, cookies)
	kept.get("/topics").want(200, loginForm)

	v.post("/login", "user", "ann", "password", password).want(200, "Log out")
	password = admin.post("/users/password", "user", "ann", "confirm", "yes").all(`id="password">(\w+)`)[0]
	v.get("/topics").want(200, loginForm)
	v.post("/login", "user", "ann", "password", password).want(200, "Log out")
	admin.post("/users/disable", "user", "ann", "confirm", "yes").want(200, "Disabled ann", "Enable")
	v.get("/topics").want(200, loginForm)
	v.post("/login", "user", "ann", "password", password).want(403, "invalid credentials")
	admin.post("/users/enable", "user", "ann").want(200, "Enabled ann")
	v.post("/login", "user", "ann", "password", password).want(200, "Log out")
	admin.post("/users/delete", "user", "ann", "confirm", "yes").want(200, "Deleted ann")
	v.get("/topics").want(200, loginForm)
	v.post("/login", "token", s.issuer.Token(t, "bob", nil)).want(200, "bob Log out")
}

func TestSessionsExpireAndAreLimited(t *testing.T) {
	t.Parallel()
	var s sessions
	start := time.Now()
	other := s.add(access.Identity{User: "other"}, start)
	token := s.add(access.Identity{User: "token", Expires: start.Add(time.Hour)}, start)
	first := s.add(access.Identity{User: "busy"}, start)
	for range sessionsPerUserMax {
		s.add(access.Identity{User: "busy"}, start.Add(time.Second))
	}
	valid := func(token string, after time.Duration) bool {
		_, ok := s.find(token, start.Add(after))
		return ok
	}
	got := fmt.Sprint(valid(other, time.Hour), valid(other, sessionLifetime), valid(token, time.Minute), valid(token, time.Hour), valid(first, 0), valid("", 0))
	if want := "true false true false false false"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
