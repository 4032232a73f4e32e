//go:build long

package console

import (
	"testing"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/store/storetest"
)

func (r response) wantField(name, want string) {
	r.t.Helper()
	if got := r.all(`<input name="` + name + `" value="(.*?)"`); len(got) != 1 || got[0] != want {
		r.t.Errorf("%s has %q in the field %s, want %q", r.url, got, name, want)
	}
}

func TestDecliningReturnsToTheInput(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addTopic("t", 1)
	v := visit(t, s.url)
	review := v.submit(v.get("/topic/settings", "topic", "t").form("Review changes", "retention.ms", "36h")).want(200, "Keep editing")
	v.goBack(review).want(200).wantField("retention.ms", "36h")
	v.get("/topic/settings", "topic", "t").lacks("36h")

	question := v.submit(v.get("/topic/purge-messages", "topic", "t").form("Review purge", "partition", "0"))
	mistyped := v.submit(question.form(`id="confirm"`, "confirm", "u")).want(400, "does not match")
	v.goBack(mistyped).want(200, "Delete up to").wantField("partition", "0")
}

func TestInputOutlastsADatabaseOutage(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	up, cutOff := newSite(t, db), newSite(t, storetest.Open(t, db))
	up.addTopic("t", 1)
	lb := newBalancer(t, cutOff.url)
	v := visit(t, lb.URL)
	send := v.sendForm("t", "a long\ndraft")
	check(cutOff.engine.Resign(t.Context()))
	cutOff.db.Close()
	page := v.submit(send).want(503, "keeps your input", "check its effect before")
	page = v.goBack(page).want(503, "keeps your input")

	lb.use(up.url)
	v.goBack(page).want(200, "Send a message", "a long draft")
	up.wantStored("t", 0)
}

func TestASecondLoginTabStillWorks(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addUser("ann")
	s.addUser("bob")
	v := visit(t, s.loginURL)
	tab := func(page, user string) form {
		return v.get(page).form("Log in", "user", user, "password", testPassword)
	}
	first, second, third := tab("/topics", "ann"), tab("/groups", "ann"), tab("/timers", "bob")
	v.submit(first).want(200, "ann Log out")
	v.submit(second).want(200, "ann Log out", "Kafka consumers join as members")
	again := v.submit(third).want(403, "form has expired")
	again.wantField("user", "bob")
	v.submit(again.form("Log in", "user", "bob", "password", testPassword)).want(200, "bob Log out", "scheduled for later")
}

func TestAnExpiredSessionChangesNothingAndKeepsTheInput(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addTopic("t", 1)
	s.addUser("ann", accesstest.Allow("ann", access.All, access.Topic("t")))
	v := s.logIn("ann")
	send, otherTab := v.sendForm("t", "my draft"), v.sendForm("t", "another draft")
	deletion := v.post("/topic/delete", "topic", "t").form(`id="confirm"`, "confirm", "t")
	s.sessions.mu.Lock()
	for hash, old := range s.sessions.byHash {
		s.sessions.byHash[hash] = session{old.user, time.Now()}
	}
	s.sessions.mu.Unlock()

	v.get("/topics").want(200, "Use a token instead")
	v.submit(deletion).want(200, "has changed nothing")
	login := v.submit(send).want(403, "Your session has ended")
	login = v.submit(login.form("Log in", "user", "ann", "password", "mistyped")).want(403, "invalid credentials")
	restored := v.submit(login.form("Log in", "user", "ann", "password", testPassword)).want(200, "check its effect before", "my draft", "ann Log out")
	restored.lacks(testPassword)
	v.submit(otherTab).want(403, "form has expired", "another draft")
	s.wantStored("t", 0)
	v.submit(restored.form("Send a message", "format", "text", "value", "my draft")).want(200, "Stored at offset 0")
}

func TestInputOutlastsASessionOnAListenerWithoutLogin(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addTopic("t", 1)
	check(s.cfg.Access.CreateUser(t.Context(), nil, "root", testPassword, true))
	s.addUser("ann", accesstest.Allow("ANONYMOUS", access.Describe, access.Topic("t")))
	v := visit(t, s.url)
	v.post("/login", "user", "root", "password", testPassword).want(200, "root Log out")
	send := v.sendForm("t", "my draft")
	s.endSessions()

	login := v.submit(send).want(403, "Your session has ended")
	v.submit(login.form("Log in", "user", "root", "password", testPassword)).want(200, "my draft")
	s.wantStored("t", 0)
}

func TestAFormOfAnEndedSessionIsNotRepeatedAsAnonymous(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addTopic("t", 1)
	check(s.cfg.Access.CreateUser(t.Context(), nil, "root", testPassword, true))
	s.addUser("ann", accesstest.Allow("ANONYMOUS", access.All, access.Topic("t")))
	v := visit(t, s.url)
	logout := v.post("/login", "user", "root", "password", testPassword).form("Log out")
	send := v.sendForm("t", "a")
	v.submit(send).want(200, "Stored at offset 0")
	s.endSessions()

	v.submit(send).want(403, "Your session has ended")
	v.submit(v.sendForm("t", "b")).want(200, "Stored at offset 1") // this page was shown to ANONYMOUS
	v.submit(logout).want(200, "You have logged out")
	v.submit(send).want(403, "Your session has ended")
}

func (s *site) endSessions() {
	s.sessions.mu.Lock()
	defer s.sessions.mu.Unlock()
	clear(s.sessions.byHash)
}
