//go:build release

package main

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/client"
	"queenmq/store/storetest"
)

func TestMaxConnectionsFlag(t *testing.T) {
	t.Parallel()
	for _, value := range []string{"0", "3", "1001", "many"} {
		wantParseError(t, "serve --database-max-connections="+value, "from 4 to 1000")
	}
	config := writeTemp(t, "database-max-connections: 6\n")
	if got := mustParse(t, "serve --config="+config).Serve.DatabaseMaxConnections; got != 6 {
		t.Errorf("from the configuration file: %d, want 6", got)
	}
}

// request sends a request on a new connection. It returns the body even with an error status.
func (s *serving) request(t *testing.T, method, path, body string) (string, error) {
	c, err := client.New(client.Config{URL: "http://" + readyPattern.FindStringSubmatch(s.ready)[2], Timeout: time.Hour})
	if err != nil {
		return "", err
	}
	defer c.Close()
	var response bytes.Buffer
	_, err = c.WithBuffer(&response).Do(t.Context(), method, path, []byte(body))
	return response.String(), err
}

// page is like request, but fails the test only if there is no response.
func (s *serving) page(t *testing.T, method, path, body string) string {
	t.Helper()
	got, err := s.request(t, method, path, body)
	if _, responded := errors.AsType[*client.Error](err); err != nil && !responded {
		t.Fatal(err)
	}
	return got
}

// wantResponse sends a request that must succeed with the given text in its response.
func (s *serving) wantResponse(t *testing.T, method, path, body, want string) {
	t.Helper()
	if got, err := s.request(t, method, path, body); err != nil || !strings.Contains(got, want) {
		t.Errorf("%s %s: %.300s (%v), want %q", method, path, got, err, want)
	}
}

// pushAndPopAtOnce gives each broker more concurrent clients than it can have connections.
func pushAndPopAtOnce(t *testing.T, name string, brokers ...*serving) {
	t.Helper()
	var wg sync.WaitGroup
	for i := range 20 * len(brokers) {
		s, queue := brokers[i%len(brokers)], fmt.Sprint(name, i)
		wg.Go(func() {
			for n := range 3 {
				payload := fmt.Sprintf(`"message %d"`, n)
				s.wantResponse(t, "POST", "/api/v1/push", fmt.Sprintf(`{"items":[{"queue":%q,"payload":%s}]}`, queue, payload), "queued")
				s.wantResponse(t, "POST", "/api/v1/pop/queue/"+queue+"?autoAck=true&wait=true", "", payload)
			}
		})
	}
	wg.Wait()
}

func TestBrokersFitASmallDatabase(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t, "max_connections=22")
	server.Run(t, nil, "psql", "-c", `CREATE ROLE broker LOGIN; CREATE ROLE app LOGIN; CREATE SCHEMA queen AUTHORIZATION broker`)
	limitRole := func(t *testing.T, n int) {
		t.Helper()
		server.Run(t, nil, "psql", "-c", fmt.Sprint("ALTER ROLE broker CONNECTION LIMIT ", n))
	}
	start := func(t *testing.T, url string, args ...string) *serving {
		t.Helper()
		return serve(t, t.TempDir(), append(args, "--database-url", url)...)
	}
	url := server.URL + " user=broker"

	for name, roleLimit := range map[string]int{"server": -1, "role": 10} {
		t.Run("two brokers exceed the limit of the "+name, func(t *testing.T) {
			limitRole(t, roleLimit)
			first := start(t, url)
			defer first.end(t, syscall.SIGTERM)
			pushAndPopAtOnce(t, name, first) // it has grown before the second one starts
			second := start(t, url)
			defer second.end(t, syscall.SIGTERM)
			pushAndPopAtOnce(t, name, first, second)
			poll.Within(20*time.Second).NoError(t, "a connection for another role", func() error { // before the idle timeout
				conn, err := pgx.Connect(t.Context(), server.URL+" user=app")
				if err == nil {
					_ = conn.Close(t.Context())
				}
				return err
			})
		})
	}
	t.Run("four connections through PgBouncer", func(t *testing.T) {
		pooled := storetest.NewPgBouncer(t, "queen = "+server.URL).URL("queen")
		s := start(t, pooled, "--database-max-connections=4")
		defer s.end(t, syscall.SIGTERM)
		pushAndPopAtOnce(t, "pooled", s)
		s.wantResponse(t, "GET", "/metrics", "", "\nqueen_pool_size_max 4\n")
		for command, want := range map[string]string{"migrate": "migrated", "doctor": "pool_size is not visible and should be at least 7"} {
			if code, out, log := runQueen(command, "--database-url", pooled, "--database-max-connections=4"); code != 0 || !strings.Contains(out, want) {
				t.Errorf("queen %s: code %d, want %q:\n%s%s", command, code, want, out, log)
			}
		}
	})
}
