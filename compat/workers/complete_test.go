//go:build long

package workers

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"queenmq/compat/internal/clientinstall"
	"queenmq/compat/testkit/poll"
)

const uncommitted = "complete was called, but its transaction did not commit"

// withDatabase gives the workers the broker's database, and the drivers of their language.
func (r *rig) withDatabase() {
	r.Helper()
	python, err := clientinstall.Python(r.Context(), repoRoot+"/queen/client/python/tests/requirements.txt")
	if err != nil {
		r.Fatal(err)
	}
	modules, err := clientinstall.Node(r.Context(), repoRoot+"/queen/client/node/package.json")
	if err != nil {
		r.Fatal(err)
	}
	packages, _ := filepath.Glob(filepath.Dir(python) + "/../lib/*/site-packages") // the pattern is valid
	field := regexp.MustCompile(`application="(.+?)"`)
	poll.Until(r, "the application's URL in the log", func() bool { return field.MatchString(r.broker.Log()) })
	url := field.FindStringSubmatch(r.broker.Log())[1]
	r.env = []string{"DATABASE_URL=" + url, "PYTHONPATH=" + strings.Join(packages, ":"), "NODE_PATH=" + modules}
}

func failsAJobWhoseTransactionDoesNotCommit(r *rig) {
	r.withDatabase()
	r.create(fields{"retryLimit": 0})
	r.push("sql-commit", "sql-rollback", "plain")
	p := r.start(settings{Concurrency: 2})
	r.awaitJob("sql-commit", "completed")
	r.awaitJob("plain", "completed")
	if reason := r.awaitJob("sql-rollback", "dead").LastError; !strings.Contains(reason, uncommitted) {
		r.Errorf("the error is %q", reason)
	}
	r.awaitOutput(p, uncommitted)
}

func keepsOrderAfterAnUncommittedJob(r *rig) {
	r.withDatabase()
	r.push("a:sql-commit", "b:sql-rollback-once", "c:sql-commit", "d")
	r.start(settings{Concurrency: 4, URLs: r.behind(func(q request, forward relay) (int, string) {
		q.path = regexp.MustCompile(`batch=\d+`).ReplaceAllString(q.path, "batch=10")
		return forward(q)
	})})
	r.awaitPending(0)
	if got := r.started(); !slices.Equal(got, []string{"a", "b", "b", "c", "d"}) {
		r.Errorf("the jobs started in the order %v", got)
	}
}

// A failover may lose the commit that the refusal has reported.
func requiresTheReceiptAfterARefusal(r *rig) {
	var acked, required atomic.Bool
	r.withDatabase()
	r.create(fields{"retryLimit": 0})
	r.push("sql-twice")
	r.start(settings{URLs: r.behind(func(q request, forward relay) (int, string) {
		if strings.Contains(q.body, "completed") {
			required.Store(strings.Contains(q.body, `"receipt"`))
			acked.Store(true)
		}
		return forward(q)
	})})
	poll.Until(r, "the ack", acked.Load)
	r.awaitJob("sql-twice", "completed")
	if !required.Load() {
		r.Error("the ack does not require the receipt")
	}
}
