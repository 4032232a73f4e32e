//go:build long

package console

import (
	"context"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// form is a filled-in form of a page, which can be sent more than once.
type form struct {
	action string
	fields url.Values
}

var hiddenField = regexp.MustCompile(`<input type="hidden" name="(.*?)" value="((?s).*?)">`)

// form returns the page's first POST form whose HTML has a text, with its hidden fields and more.
func (r response) form(text string, pairs ...string) form {
	r.t.Helper()
	for _, match := range regexp.MustCompile(`(?s)<form[^>]* method="post" action="(.*?)".*?</form>`).FindAllStringSubmatch(r.html, -1) {
		if !strings.Contains(match[0], text) {
			continue
		}
		f := form{html.UnescapeString(match[1]), url.Values{}}
		for _, field := range hiddenField.FindAllStringSubmatch(match[0], -1) {
			f.fields.Add(html.UnescapeString(field[1]), html.UnescapeString(field[2]))
		}
		for i := 0; i < len(pairs); i += 2 {
			f.fields.Set(pairs[i], pairs[i+1])
		}
		return f
	}
	r.t.Fatalf("%s has no form with %q: %.1500s", r.url, text, r.text())
	return form{}
}

func (v *visitor) submit(f form) response { return v.do("POST", f.action, f.fields.Encode()) }

// goBack presses the button that returns to the submitted form.
func (v *visitor) goBack(page response) response { return v.submit(page.form(`id="edit"`, "edit", "")) }

func (v *visitor) sendForm(topic, value string) form {
	return v.get("/topic/send", "topic", topic).form("Send a message", "format", "text", "value", value)
}

func (v *visitor) useBasicAuth(user string) *visitor {
	(&http.Request{Header: v.header}).SetBasicAuth(user, testPassword)
	return v
}

func (r response) password() string { return strings.Join(r.all(`id="password">(\w+)`), "") }

func (s *site) wantStored(topic string, want int64) {
	s.t.Helper()
	partitions, _, err := s.engine.Partitions(s.t.Context(), topic, 0, 1)
	check(err)
	if got := partitions[0].LogEnd; got != want {
		s.t.Errorf("%s has stored %d messages, want %d", topic, got, want)
	}
}

func TestARepeatedFormShowsItsFirstResult(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addTopic("t", 1)
	v := visit(t, s.url)

	send := v.sendForm("t", "a")
	for range 2 {
		v.submit(send).want(200, "Stored at offset 0")
	}
	send.fields.Set("value", "edited after Back")
	v.submit(send).want(200, "Stored at offset 1")
	v.submit(v.sendForm("t", "a")).want(200, "Stored at offset 2")

	review := v.get("/topic/purge-messages", "topic", "t").form("Review purge")
	v.submit(review).want(200, "Now 3 messages")
	purge := v.submit(review).want(200, "Now 3 messages").form(`id="confirm"`, "confirm", "t")
	v.submit(purge).want(200, "Purged 3 messages")
	s.push(queentype.Message{Queue: "t", Value: []byte("later")})
	v.submit(purge).want(200, "Purged 3 messages")
	v.get("/topic", "topic", "t").want(200, "later")

	add := v.get("/users").form("Add user", "name", "ann")
	reset := v.post("/users/password", "user", "ann").form(`id="confirm"`)
	for _, f := range []form{add, reset} {
		password := v.submit(f).password()
		if again := v.submit(f).want(200).password(); again != password {
			t.Errorf("%s shows %q and then %q", f.action, password, again)
		}
		visit(t, s.loginURL).post("/login", "user", "ann", "password", password).want(200, "Log out")
	}

	failed := v.get("/users").form("Add user", "name", "ann")
	v.submit(failed).want(409, "already exists")
	check(s.cfg.Access.DeleteUser(t.Context(), nil, "ann"))
	v.submit(failed).want(200).password() // a refusal has changed nothing, so a reload tries again
}

// Another login has another cookie, so the first result cannot be found.
func TestAFormOfAnEarlierLoginIsRefusedWithAWarning(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addTopic("t", 1)
	check(s.cfg.Access.CreateUser(t.Context(), nil, "admin", testPassword, true))
	v := visit(t, s.loginURL)
	logIn := func() {
		v.submit(v.get("/topics").form("Log in", "user", "admin", "password", testPassword)).want(200, "Log out")
	}
	logIn()
	send := v.sendForm("t", "a")
	v.submit(v.submit(send).want(200, "Stored at offset 0").form("Log out"))
	logIn()
	v.submit(send).want(403, "form has expired", "if you had sent it before, check its effect")
	s.wantStored("t", 1)
}

func TestARepeatedFormShowsThePartThatHasSucceeded(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.push(queentype.Message{Queue: "q", Value: []byte("a")})
	s.reject("q", "kept", "failed", 1)
	s.reject("q", "gone", "failed", 1)
	v := visit(t, s.url)
	v.post("/group/delete", "group", "gone", "confirm", "gone").want(200, "Deleted")

	replay := v.post("/topic/replay", "topic", "q", "all", "yes").form(`id="confirm"`)
	for range 2 {
		v.submit(replay).want(400, "replayed 1 of 2")
	}
}

// Each action needs two calls, and the database refuses the second.
func TestARepeatedFormDoesNotResumeAnActionThatStopped(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prepare          func(*site)
		path             string
		pairs            []any
		event, condition string
		stopped, rest    string
	}{
		"purge messages": {
			func(s *site) { s.addTopic("t", 1001); s.push(keyed(0, 0, "a"), keyed(1000, 0, "b")) },
			"/topic/purge-messages", nil,
			"UPDATE OF start_offset ON log_partitions", "(new.number = 1000)",
			"stopped after 1 message or more", "Now 1 message",
		},
		"reset offsets": {
			func(s *site) { s.addTopic("t", 2001); s.push(keyed(0, 0, "a"), keyed(2000, 0, "b")) },
			"/group/reset",
			[]any{"group", "g", "to", "end"},
			"INSERT ON cursors", "(SELECT number = 2000 FROM log_partitions WHERE id = new.partition_id)",
			"stopped after at least 2,000 partitions", "This skips 1 unfinished message",
		},
		"purge dead letters": {
			func(s *site) {
				s.push(slices.Repeat([]queentype.Message{{Queue: "t", Value: []byte("a")}}, queentype.DeadLettersMax+1)...)
				s.reject("t", "g", "failed", queentype.DeadLettersMax)
				s.reject("t", "g", "last", 1)
			},
			"/topic/purge",
			[]any{"all", "yes"},
			"DELETE ON dead_letters", "(old.reason = 'last')",
			"stopped after 1,000 dead letters", "Purge 1 dead letter of t?",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, storetest.Isolated(t))
			c.prepare(s)
			db, v := storetest.Pool(t, s.db), visit(t, s.url)
			must(db.Exec(t.Context(), `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS
				$$BEGIN IF `+c.condition+` THEN RAISE EXCEPTION 'refused'; END IF; RETURN NULL; END$$;
				CREATE TRIGGER refuse AFTER `+c.event+` FOR EACH ROW EXECUTE FUNCTION refuse()`))
			ask := func() response { return v.post(c.path, append(c.pairs, "topic", "t")...) }

			action := ask().form(`id="confirm"`, "confirm", "t")
			v.submit(action).want(503, c.stopped)
			must(db.Exec(t.Context(), "DROP FUNCTION refuse CASCADE"))
			v.submit(action).want(503, "sent before", c.stopped)
			ask().want(200, c.rest)
		})
	}
}

func TestARepeatedFormWaitsForTheRequestThatTheBrowserHasClosed(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addTopic("t", 1)
	v := visit(t, s.url)
	send := v.sendForm("t", "a")
	check(s.running.Acquire(t.Context(), runningMax)) // stops the first request after its claim

	ctx, closeFirst := context.WithCancel(t.Context())
	first := must(http.NewRequestWithContext(ctx, http.MethodPost, s.url+send.action, strings.NewReader(send.fields.Encode())))
	first.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		if res, err := v.client.Do(first); err == nil {
			res.Body.Close()
		}
	}()
	pool := storetest.Pool(t, s.db)
	poll.Until(t, "the claim", func() bool { return must(pool.Exec(t.Context(), `SELECT FROM kv`)).RowsAffected() == 1 })
	closeFirst()
	<-closed
	second := make(chan response)
	go func() { second <- v.submit(send) }()
	s.running.Release(runningMax)
	(<-second).want(200, "Stored at offset 0")
	s.wantStored("t", 1)
}

func TestTheFirstSuperusersPasswordOutlastsAReload(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	add, late := v.get("/users").form("Add user", "name", "root", "superuser", "on"), v.get("/users").form("Add user", "name", "eve")
	password := v.submit(add).want(200).password()
	if again := v.submit(add).want(200).password(); again != password {
		t.Errorf("the page shows %q and then %q", password, again)
	}
	visit(t, s.url).submit(add).want(403).lacks(password)
	v.submit(late).want(403)
}

func TestAPasswordIsRepeatedOnlyToItsUserAndBrowser(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	for _, name := range []string{"one", "two"} {
		check(s.cfg.Access.CreateUser(t.Context(), nil, name, testPassword, true))
	}
	v := visit(t, s.loginURL).useBasicAuth("one")
	add := v.get("/users").form("Add user", "name", "ann")
	password := v.submit(add).want(200).password()
	visit(t, s.loginURL).useBasicAuth("one").submit(add).want(403, "form has expired").lacks(password)
	v.useBasicAuth("two").submit(add).want(409, "already exists").lacks(password)

	var stored []string
	check(storetest.Pool(t, s.db).QueryRow(t.Context(), `SELECT array_agg(encode(decode(btrim(value, '"'), 'base64'), 'escape')) FROM kv WHERE expires_at < 'infinity'`).Scan(&stored))
	if len(stored) != 1 || strings.Contains(strings.Join(stored, ""), password) {
		t.Errorf("the database has %q", stored)
	}
}

func TestATopicCanBeDeletedWhileTheDiskIsFull(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addTopic("t", 1)
	must(storetest.Pool(t, s.db).Exec(t.Context(), `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS
		$$BEGIN RAISE EXCEPTION 'full' USING ERRCODE = 'disk_full', CONSTRAINT = 'disk_reserve'; END$$;
		CREATE TRIGGER refuse BEFORE INSERT ON kv FOR EACH ROW EXECUTE FUNCTION refuse()`))
	visit(t, s.url).post("/topic/delete", "topic", "t", "confirm", "t").want(200, "Deleted t")
}

func TestAnOldPasswordIsNotShownAgain(t *testing.T) {
	t.Parallel()
	r := &request{console: &Console{}, w: httptest.NewRecorder(), http: httptest.NewRequest(http.MethodPost, "/", nil)}
	check(r.repeat(&outcome{Password: &newPassword{"ann", "secret", time.Now().Add(-passwordLifetime - time.Second)}}))
	if r.body != nil || !strings.Contains(r.outcome.Notice, "no longer shown") {
		t.Errorf("the page is %q, and the outcome %+v", r.body, r.outcome)
	}
}
