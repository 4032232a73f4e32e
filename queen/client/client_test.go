package client_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/internal/httpapi"
	"queenmq/store/storetest"
)

func connect(t *testing.T, cfg client.Config) *client.Client {
	t.Helper()
	c, err := client.New(cfg)
	must(t, err)
	t.Cleanup(c.Close)
	return c
}

// want compares values by their printed form.
func want(t *testing.T, text string, got ...any) {
	t.Helper()
	if s := strings.TrimSpace(fmt.Sprintln(got...)); s != text {
		t.Errorf("got %s, want %s", s, text)
	}
}

// ok returns v, and panics on an error.
func ok[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestTopicsAreManaged(t *testing.T) {
	t.Parallel()
	c, ctx := connect(t, client.Config{URL: serve(t) + "/"}), t.Context()
	must(t, c.Ready(ctx))
	want(t, "7", ok(c.Status(ctx)).BrokerID)
	want(t, "2", ok(c.CreateTopic(ctx, "t", api.TopicRequest{Partitions: 2, Configs: map[string]*string{"retention.ms": new("1d")}})).Partitions)
	want(t, "3", ok(c.GrowTopic(ctx, "t", 3)).Partitions)
	want(t, "86400000", ok(c.TopicConfigs(ctx, "t")).Configs["retention.ms"])
	want(t, "[]", ok(c.AlterTopicConfigs(ctx, "t", map[string]*string{"retention.ms": nil})).Overridden)
	want(t, "2", *ok(c.Partitions(ctx, "t", url.Values{"limit": {"2"}})).Next)
	ok(c.Push(ctx, []byte(`{"queue":"t","partition":"0","payload":1}`)))
	want(t, "1", *ok(c.Offsets(ctx, "t", url.Values{"at": {"2100-01-01"}})).Partitions[0].Offset)
	want(t, "1", ok(c.Overview(ctx)).TotalMessages)
	want(t, "1", *ok(c.Purge(ctx, "t", api.PurgeRequest{Partition: "0", BeforeOffset: new(int64(1))})).Partitions[0].Purged)
	want(t, "t", ok(c.DeleteQueue(ctx, "t")).Queue)
	want(t, "0", ok(c.Queues(ctx, nil)).Total)
}

func TestMessagesKeepTheirBytesThroughTheDeadLetterQueue(t *testing.T) {
	t.Parallel()
	c, ctx := connect(t, client.Config{URL: serve(t)}), t.Context()
	const queue, group, payload = "a/b ?", "g/1", `{"b":  1e400, "a":"<\ud800>"}`
	inQueue, inGroup := url.Values{"queue": {queue}}, url.Values{"consumerGroup": {group}}
	want(t, "true", ok(c.Configure(ctx, api.ConfigureRequest{Queue: queue, Task: "x", Options: []byte(`{"leaseTime":"1h"}`)})).Created)
	want(t, "x", *ok(c.Queue(ctx, queue)).Task)
	pushed := ok(c.Push(ctx, []byte(`{"queue":"a/b ?","partition":"p/1","transactionIdBase64":"/w==","payload":`+payload+`}`)))
	want(t, "[255]", pushed[0].TransactionIDBase64)
	want(t, *pushed[0].MessageID, ok(c.FindID(ctx, queue, url.Values{"transactionIdBase64": {"/w=="}})).Matches[0].MessageID)
	want(t, payload, string(ok(c.Browse(ctx, inQueue)).Messages[0].Data))

	m := ok(c.Pop(ctx, queue, "p/1", inGroup)).Messages[0]
	want(t, payload, string(m.Data))
	want(t, "[]", ok(c.Pop(ctx, queue, "", inGroup)).Messages)
	want(t, "true", ok(c.Ack(ctx, m.Ack("dlq")))[0].DeadLettered)
	want(t, "[]", ok(c.Ack(ctx)))
	letter := ok(c.DeadLetters(ctx, inQueue)).Messages[0]
	want(t, group+" "+payload, letter.Group, string(letter.Data))
	want(t, "0", ok(c.ReplayDeadLetters(ctx, api.ReplayRequest{Queue: queue, IDs: []int64{}})).Replayed)
	want(t, "1", ok(c.ReplayDeadLetters(ctx, api.ReplayRequest{Queue: queue, IDs: []int64{letter.DeadLetterID}})).Replayed)
	want(t, "0", ok(c.DeleteDeadLetters(ctx, inQueue)).Deleted)

	want(t, "1", ok(c.Depth(ctx, queue, url.Values{"group": {group}})).Pending)
	want(t, "0", ok(c.Seek(ctx, group, queue, api.SeekRequest{ToStart: true})).Partitions[0].Offset)
	want(t, "1", ok(c.Group(ctx, group, nil)).Queues[0].TotalLag)
	want(t, group, ok(c.Groups(ctx, nil))[0].Name)
	want(t, queue, ok(c.DeleteGroup(ctx, group, queue, nil)).Queue)
}

func TestLoginWithPasswordTokenOrCertificate(t *testing.T) {
	t.Parallel()
	ctx, db, ca, issuer := t.Context(), storetest.Isolated(t), accesstest.NewCA(t), accesstest.NewIssuer(t)
	service := accesstest.Open(t, access.Config{DB: db, VerifyToken: issuer.Verifier(t).Verify})
	must(t, service.EnsureSuperuser(ctx, "admin", "secret"))
	server := newServer(t, db, httpapi.Config{Access: service})
	l := ok(net.Listen("tcp", "127.0.0.1:0"))
	go func() {
		_ = server.ServeListener(l, httpapi.Listener{Login: true, TLS: &tls.Config{
			Certificates: []tls.Certificate{ca.Issue(t, "broker").TLS}, ClientCAs: ca.Pool, ClientAuth: tls.VerifyClientCertIfGiven,
		}})
	}()
	t.Cleanup(func() { must(t, server.Shutdown(context.Background())) })
	as := func(cfg client.Config, certificates ...tls.Certificate) *client.Client {
		cfg.URL, cfg.TLS = "http://"+l.Addr().String(), &tls.Config{RootCAs: ca.Pool, Certificates: certificates}
		return connect(t, cfg)
	}
	admin := as(client.Config{User: "admin", Password: "secret"})
	acl := api.ACL{
		ResourceType: "cluster", PatternType: "literal", ResourceName: access.ClusterName,
		Principal: "User:ann", Host: "*", Operation: "describe", Permission: "allow",
	}
	must(t, admin.CreateUser(ctx, api.UserRequest{Name: "ann", Password: "old"}))
	must(t, admin.UpdateUser(ctx, "ann", api.UserRequest{Password: "new"}))
	_, err := admin.CreateACLs(ctx, acl)
	must(t, err)
	want(t, "true", ok(admin.ACLs(ctx, nil)).ACLs[0] == acl)
	want(t, "true", *ok(admin.CheckACL(ctx, url.Values{"user": {"ann"}, "operation": {"describe"}, "resourceType": {"cluster"}})).ACL == acl)

	ok(as(client.Config{User: "ann", Password: "new"}).Users(ctx))
	ok(as(client.Config{Token: issuer.Token(t, "ann", nil), User: "ignored"}).Users(ctx))
	ok(as(client.Config{}, ca.Issue(t, "ann").TLS).Users(ctx))
	_, err = as(client.Config{User: "ann", Password: "old"}).Users(ctx)
	want(t, "true", client.HasCode(err, "unauthorized"))

	want(t, "1", len(ok(admin.DeleteACLs(ctx, acl)).ACLs))
	must(t, admin.DeleteUser(ctx, "ann"))
	want(t, "true", client.HasCode(admin.DeleteUser(ctx, "ann"), "unknown_user"))
}

func TestARefusalHasStatusCodeAndBody(t *testing.T) {
	t.Parallel()
	var body bytes.Buffer
	c := connect(t, client.Config{URL: serve(t)}).WithBuffer(&body)
	want(t, `{"status":"alive"}`, string(ok(c.Do(t.Context(), "GET", "/livez", nil))))
	_, err := c.Push(t.Context(), []byte(`{"queue":"","payload":1}`))
	e, is := errors.AsType[*client.Error](err)
	if !is || e.Status != 400 || e.Code != "invalid_name" || e.RequestID == "" || !bytes.HasPrefix(e.Items, []byte(`[{"index":0`)) {
		t.Fatalf("%#v", err)
	}
	if !strings.HasPrefix(body.String(), `{"error":"`+e.Message) {
		t.Errorf("the buffer holds %s", &body)
	}
}

func TestResponsesThatAreNotFromABroker(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path[strings.LastIndex(r.URL.Path, "/")+1:] {
		case "proxy":
			http.Error(w, "<html>", http.StatusBadGateway)
		case "cut":
			w.Header().Set("Content-Length", "100")
			_, _ = io.WriteString(w, "{")
		case "hang":
			<-r.Context().Done()
		}
	}))
	defer s.Close()
	c := connect(t, client.Config{URL: s.URL})
	_, err := c.Queue(t.Context(), "proxy")
	want(t, "502 Bad Gateway", err)
	_, err = c.Queue(t.Context(), "empty")
	want(t, "true", errors.Is(err, client.ErrBadResponse))
	_, err = c.Queue(t.Context(), "cut")
	_, incomplete := errors.AsType[*url.Error](err)
	want(t, "true", incomplete)

	hasty := connect(t, client.Config{URL: s.URL, Timeout: time.Nanosecond})
	_, err = hasty.Queue(t.Context(), "hang")
	want(t, "true", errors.Is(err, context.DeadlineExceeded))
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	ok(hasty.Do(ctx, "GET", "/", nil)) // the context's deadline replaces Timeout

	_, err = c.Do(ctx, "GET", "livez", nil)
	want(t, `client: path "livez" must start with a slash`, err)
	for _, bad := range []string{"", "127.0.0.1:6632", "ftp://127.0.0.1", "http://"} {
		if _, err := client.New(client.Config{URL: bad}); err == nil {
			t.Errorf("URL %q is accepted", bad)
		}
	}
}

func TestPushWithARejectedItemReturnsAnErrorAndEachResult(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	got, err := c.Push(t.Context(), []byte(`{"queue":"q","payload":1}`), []byte(`{"queue":"q"}`))
	want(t, "true 2", client.HasCode(err, "items_failed"), len(got))
	want(t, "queued error", got[0].Status, got[1].Status)
}
