package client_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

// redirecting returns a URL that redirects every request to the broker.
func (c *cluster) redirecting(status int) string {
	return c.gateway(func(r *request) { http.Redirect(r.w, r.Request, c.url+r.URL.RequestURI(), status) })
}

func TestRedirectToAnotherServerIsAnError(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	_, err := c.Configure(t.Context(), api.ConfigureRequest{Queue: "q"})
	must(t, err)
	for _, status := range []int{301, 302, 303, 307, 308} {
		url := c.redirecting(status)
		_, deleted := connect(t, client.Config{URL: url}).DeleteQueue(t.Context(), "q")
		if deleted == nil {
			t.Fatalf("a deletion succeeded with status %d", status)
		}
		producer, err := client.NewProducer(client.ProducerConfig{URLs: []string{url}})
		must(t, err)
		_, pushed := producer.Push(t.Context(), client.Message{Queue: "q", Payload: []byte("1")})
		_ = producer.Close(t.Context())
		worker, err := client.NewWorker(client.WorkerConfig{URLs: []string{url}, Queue: "q"}, func(context.Context, *client.Job) error { return nil })
		must(t, err)
		for _, err := range []error{deleted, pushed, worker.Run(t.Context())} {
			if e, ok := errors.AsType[*client.Error](err); !ok || e.Status != status || !strings.Contains(e.Message, c.url) || errors.Is(err, client.ErrOutcomeUnknown) {
				t.Errorf("status %d: got %v, want an error that names %s", status, err, c.url)
			}
		}
	}
}

func TestRedirectThatKeepsTheBodyIsFollowed(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for status, followed := range map[int]bool{301: false, 302: false, 303: false, 307: true, 308: true} {
		moved := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if path, old := strings.CutPrefix(r.URL.Path, "/old"); old {
				http.Redirect(w, r, path, status)
			} else {
				_, _ = io.Copy(w, r.Body)
			}
		}))
		t.Cleanup(moved.Close)
		got, err := connect(t, client.Config{URL: moved.URL + "/old"}).Do(t.Context(), "POST", "/echo", []byte("1"))
		if (err == nil) != followed || followed && string(got) != "1" {
			t.Errorf("status %d: %q, %v", status, got, err)
		}
	}
	loop := c.gateway(func(r *request) { http.Redirect(r.w, r.Request, "/again?token=SECRET", http.StatusTemporaryRedirect) })
	_, err := connect(t, client.Config{URL: loop}).Queues(t.Context(), nil)
	if e, ok := errors.AsType[*client.Error](err); !ok || !strings.Contains(e.Message, loop+"/again (") {
		t.Errorf("a loop: %v", err)
	}
}

func TestRedirectIsFollowedOnlyAtTheSameServer(t *testing.T) {
	t.Parallel()
	for route, kept := range map[string]bool{
		"http://a.test http://a.test":                  true,
		"http://a.test http://A.test:80":               true,
		"http://a.test:1 https://a.test:2":             true,
		"http://a.test https://a.test https://a.test":  true,
		"http://a.test:1 http://a.test:2":              false,
		"https://a.test:1 https://a.test:2":            false,
		"https://a.test:1 http://a.test:1":             false,
		"http://a.test https://b.test":                 false,
		"https://a.test https://sub.a.test":            false,
		"http://a.test https://a.test http://a.test":   false,
		"https://a.test https://b.test https://a.test": false,
	} {
		hops := strings.Fields(route)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if hop, _ := strconv.Atoi(r.URL.Path[1:]); hop+1 < len(hops) {
				http.Redirect(w, r, hops[hop+1]+"/"+strconv.Itoa(hop+1), http.StatusPermanentRedirect)
			} else if !kept || r.Header.Get("Authorization") == "" {
				t.Errorf("%s: the last hop got a request with the credentials %q", route, r.Header.Get("Authorization"))
			}
		}))
		t.Cleanup(server.Close)
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) { // every name is the test's server
			return new(net.Dialer).DialContext(ctx, "tcp", server.Listener.Addr().String())
		}
		for _, cfg := range []client.Config{{URL: hops[0], Token: "t"}, {URL: hops[0], User: "u"}, {URL: strings.Replace(hops[0], "//", "//u:p@", 1)}} {
			cfg.Transport = &http.Transport{DialContext: dial, DialTLSContext: dial, DisableKeepAlives: true}
			_, err := connect(t, cfg).Do(t.Context(), "POST", "/0", []byte("{}"))
			if (err == nil) != kept || err != nil && !strings.Contains(err.Error(), "redirects to") {
				t.Errorf("%s from %s: got %v, want it followed: %t", route, cfg.URL, err, kept)
			}
		}
	}
}
