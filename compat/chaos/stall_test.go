//go:build long

package chaos

import (
	"bytes"
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

// Commits stall for longer than the broker's own timeouts, and then all of PostgreSQL stands still for longer than a
// heartbeat lasts. No writer has idempotence or ids, and none reaches its own timeout.
func TestAStallOfPostgreSQLCostsOnlyTime(t *testing.T) {
	t.Parallel()
	ctx, home := harness.Within(t, 4*time.Minute), broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: home})
	db := harness.Database(ctx, t, home)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var writing sync.WaitGroup
	stop, sent := make(chan struct{}), map[string]*int{}
	finish := sync.OnceFunc(func() { close(stop); writing.Wait() })
	defer finish()
	write := func(topic string, send func(n int), end func()) {
		harness.Call(ctx, t, p, "POST", "/api/v1/resources/queues/"+topic, fields{"partitions": 1}, nil, http.StatusCreated)
		n := new(int)
		sent[topic] = n
		writing.Go(func() {
			defer end()
			for ; ; *n++ {
				select {
				case <-stop:
					return
				case <-time.After(10 * time.Millisecond):
					send(*n)
				}
			}
		})
	}
	for _, acks := range []string{"0", "all"} {
		var stderr bytes.Buffer
		kcat := exec.CommandContext(ctx, "kcat", "-P", "-b", p.Kafka, "-t", "acks-"+acks, "-X", "acks="+acks)
		kcat.Stderr = &stderr
		stdin, err := kcat.StdinPipe()
		must(nil, err)
		// kcat reads its input in blocks of 1 KiB.
		write("acks-"+acks, func(n int) { _, _ = fmt.Fprintf(stdin, "%-1023d\n", n) }, func() {
			_ = stdin.Close()
			if err := kcat.Wait(); err != nil {
				t.Errorf("kcat with acks=%s: %v: %s", acks, err, &stderr)
			}
		})
		must(nil, kcat.Start())
	}
	write("pushed", func(n int) {
		status, body, err := harness.Try(ctx, p, "POST", "/api/v1/push", fields{"items": []harness.Item{{Queue: "pushed", Payload: n}}})
		if status != http.StatusCreated {
			t.Errorf("push %d: status %d, %s, %v", n, status, body, err)
		}
	}, func() {})
	awaitProgress := func() {
		var began time.Time
		must(nil, db.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&began))
		poll.Until(t, "all writers make progress", func() (all bool) {
			must(nil, db.QueryRow(ctx, `SELECT count(DISTINCT partition_id) = 3 FROM queen.log_segments WHERE created_at > $1`, began).Scan(&all))
			return all
		})
	}

	awaitProgress()
	setStandby := func(name string) {
		must(db.Exec(ctx, `ALTER SYSTEM SET synchronous_standby_names = '`+name+`'`))
		must(db.Exec(ctx, `SELECT pg_reload_conf()`))
	}
	setStandby("absent")
	<-time.After(12 * time.Second)
	setStandby("")
	awaitProgress()

	pg, err := broker.Postgres(home)
	must(nil, err)
	rows, _ := db.Query(ctx, `SELECT pid FROM pg_stat_activity`) // CollectRows returns the error
	pids, err := pgx.CollectRows(rows, pgx.RowTo[int])
	must(nil, err)
	signal := func(s syscall.Signal) {
		for _, pid := range append(pids, pg.PID) {
			_ = syscall.Kill(pid, s) // a backend may have exited
		}
	}
	signal(syscall.SIGSTOP)
	<-time.After(7 * time.Second)
	signal(syscall.SIGCONT)
	awaitProgress()

	finish()
	for topic, n := range sent {
		wantNumbers(ctx, t, p, topic, *n)
	}
}

// kcat has no idempotence and many batches in flight, and exits if its only connection ends.
func TestKcatKeepsItsOrderAndItsConnectionBehindAHeldID(t *testing.T) {
	t.Parallel()
	const records, held = 5000, 5
	ctx := harness.Within(t, 4*time.Minute)
	p := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t)})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	holder := harness.Kafka(t, p, kgo.TransactionalID("holder"), kgo.TransactionTimeout(5*time.Minute))
	configs := map[string]*string{"queen.dedup.source": new("key"), "queen.dedup.window.seconds": new("600")}
	_, err := kadm.NewClient(holder).CreateTopic(ctx, 1, 1, configs, "t")
	must(err)
	must(holder.BeginTransaction())
	must(holder.ProduceSync(ctx, &kgo.Record{Topic: "t", Key: []byte(strconv.Itoa(held))}).FirstErr())

	var input, stderr bytes.Buffer
	for i := range records {
		fmt.Fprintf(&input, "%d:value\n", i)
	}
	kcat := exec.CommandContext(ctx, "kcat", "-P", "-b", p.Kafka, "-t", "t", "-K:", "-X", "batch.num.messages=100")
	kcat.Stdin, kcat.Stderr = &input, &stderr
	must(kcat.Start())
	retried := regexp.MustCompile(`(?m)^queen_dedup_held_total ([3-9]|\d\d)`)
	poll.Until(t, "kcat retries", func() bool {
		_, metrics, _ := harness.Try(ctx, p, "GET", "/metrics", nil)
		return retried.Match(metrics)
	})
	must(holder.EndTransaction(ctx, kgo.TryAbort))
	if err := kcat.Wait(); err != nil {
		t.Fatalf("kcat: %v: %s", err, &stderr)
	}
	for i, r := range harness.ReadAll(ctx, t, p, "t", 1+records)[1:] { // the first is the aborted one
		if string(r.Key) != strconv.Itoa(i) {
			t.Fatalf("record %d has the key %s", i, r.Key)
		}
	}
}
