//go:build long

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/internal/command"
)

// cliSession runs client commands against one broker.
type cliSession struct {
	*testing.T
	kafka, http string // as HOST:PORT
}

func (s cliSession) args(line string) []string { return append(strings.Fields(line), "--url", s.http) }

// expect checks a command's exit code, and matches its stdout and stderr against a pattern.
func (s cliSession) expect(line, stdin string, wantCode int, pattern string) {
	s.Helper()
	code, out, log := runQueenWithStdin(stdin, s.args(line)...)
	if code != wantCode || !regexp.MustCompile("(?s)"+pattern).MatchString(out+log) {
		s.Errorf("queen %s: code %d, stdout %.600q, stderr %q; want code %d and %q", line, code, out, log, wantCode, pattern)
	}
}

func (s cliSession) ok(line, pattern string) {
	s.Helper()
	s.expect(line, "", 0, pattern)
}

func (s cliSession) topics() {
	s.ok("topic create a.b --partitions 3 -c retention.ms=30d -c cleanup.policy=COMPACT", `"partitions":3,"fixedPartitions":true.*"retentionMs":2592000000`)
	s.expect("topic create a.b", "", 1, "exists")
	s.ok("queue create a.b --if-not-exists", `"partitions":3`)
	s.expect("topic create a_b", "", 1, "collides")
	s.expect("topic create a/b", "", 1, "not a Kafka topic name")
	s.expect("topic create c -p 1501", "", 1, "limit of 1500")
	s.expect("topic create c -c retention.ms=1M", "", 1, "retention.ms .*minutes or months")
	s.expect("topic describe c", "", 3, "unknown queue")
	s.ok("topic add-partitions a.b -n 2", `"partitions":5`)
	s.expect("topic add-partitions a.b --total 5", "", 1, "not be an increase")
	s.expect("topic add-partitions a.b --total 1501", "", 1, "limit of 1500")
	s.ok("topic alter-config a.b --set retention.bytes=1GB --delete retention.ms", `"overridden":\["cleanup.policy","retention.bytes"\]`)
	s.expect("topic alter-config a.b --delete retention", "", 1, "retention")
	s.ok("topic describe a.b -o TABLE", `policy +topic +compact\n.*bytes +topic +1000000000\nretention.ms +default +604800000\n.*\n4 +0 +0 +4\n$`)
	s.expect("topic purge a.b --yes", "", 1, "compacted")
	s.ok("topic set a.b dedupWindowSeconds=0", `"windowFrom":"configured"`)
	s.ok("push a.b 1 --key k --id 1", "deduplication is off")
	s.ok("topic set a.b dedupWindowSeconds=7d deadLetterQueue=False", `"dedupWindowSeconds":604800.*"deadLetterQueue":false`)
	s.ok("topic set a.b --replace retentionSeconds=1d", `"retentionSeconds":86400`)
	s.ok("topic describe a.b -o table", `policy +topic +compact\n`)
	s.ok("topic delete a.b --yes", `"deleted":true`)
	s.expect("pop a.b", "", 3, "does not exist")
}

func (s cliSession) offsets() {
	s.ok("topic create times", `"partitions":1`)
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka))
	if err != nil {
		s.Fatal(err)
	}
	defer client.Close()
	for i := range 5 { // written 5 to 1 hours ago
		r := &kgo.Record{Topic: "times", Value: fmt.Append(nil, i), Timestamp: time.Now().Add(time.Duration(i-5) * time.Hour)}
		if err := client.ProduceSync(s.Context(), r).FirstErr(); err != nil {
			s.Fatal(err)
		}
	}
	for flags, want := range map[string]string{
		"": "0 1 2 3 4 ", "--offset -3": "2 3 4 ", "--offset -9 -n 1": "0 ", "--offset +4": "4 ", "--offset 1 -n 2": "1 2 ", "--offset 99": "",
		"--offset END": "", "--from -150m": "3 4 ", "--offset @-90m": "4 ", "--from now": "", "--from 2020-01-01 -n 1 --follow": "0 ",
	} {
		s.ok("consume times --values "+flags, "^"+strings.ReplaceAll(want, " ", "\n")+"$")
	}
	s.expect("consume times --offset -1h", "", 2, "use --from")
	s.expect("consume times --from 01/02/2026", "", 2, "YYYY-MM-DD")
	s.expect("consume times --from now --offset 1", "", 2, "together")
	s.expect("consume times -p 1", "", 3, `no partition "1"`)
	s.expect("consume absent -f", "", 3, "unknown queue")
	s.ok("group seek g times --to-time -90m", `"offset":4`)
	s.ok("topic purge times --before -150m --yes", `"purged":3,`)
	s.ok("consume times --values --offset +1", "^4\n$")
}

// lastMessages checks that --offset -N skips markers, aborted records and an open transaction.
func (s cliSession) lastMessages() {
	s.ok("topic create gaps -p 3", `"partitions":3`)
	s.ok("produce gaps y z -p 1", "queued")
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka), kgo.TransactionalID("gaps"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		s.Fatal(err)
	}
	defer client.Close()
	for _, values := range []string{"abc", "aborted", "d", "open"} {
		var records []*kgo.Record
		for _, v := range []byte(values) {
			records = append(records, &kgo.Record{Topic: "gaps", Value: []byte{v}})
		}
		err := errors.Join(client.BeginTransaction(), client.ProduceSync(s.Context(), records...).FirstErr())
		if err == nil && values != "open" {
			err = client.EndTransaction(s.Context(), values != "aborted")
		}
		if err != nil {
			s.Fatal(err)
		}
	}
	for flags, want := range map[string]string{
		"-0": "", "-1": "d z ", "-2": "c d y z ", "-3 -n 1": "b ", "-5 -p 0": "a b c d ", "-1 -p 0 -f -n 1": "d ", "-9223372036854775808 -p 1": "y z ",
	} {
		s.ok("consume gaps --values --offset "+flags, "^"+strings.ReplaceAll(want, " ", "\n")+"$")
	}
	s.ok("consume gaps -p 0 --offset -1 -o table", `^PARTITION[^\n]*\n[^\n]* d\n$`)
}

func (s cliSession) hints() {
	s.ok("topic create fixed", `"partitions":1`)
	s.expect("push fixed 1 -p alice", "", 1, `no partition "alice"; omit the partition, use "0", or push to a new queue`)
	s.ok("topic add-partitions fixed --total 3", `"partitions":3`)
	s.expect("push fixed 1 -p alice", "", 1, `use "0" to "2"`)

	s.ok("push held 1 2", "queued")
	for _, pop := range []string{"pop held", "pop held -g workers"} {
		s.ok(pop+" --lease 1h", `"data":1`)
		s.expect(pop, "", 3, `"Default" has 2 pending.*leased.*queen ack`)
	}
	s.expect("pop held -p other", "", 3, `nothing to pop from "held"\n$`)

	for _, name := range []string{"retrylimit", "retry_limit", "retry-limit", "Retry.Limit"} {
		s.expect("queue set held "+name+"=1", "", 1, "did you mean retryLimit")
	}
	s.ok("queue set held retentionGroups=workers,7,__QUEUE_MODE__", `"retentionGroups":\["workers","7","__QUEUE_MODE__"\]`)
	s.ok(`queue set held retentionGroups=["a,b"]`, `"retentionGroups":\["a,b"\]`)
	for _, groups := range []string{"", "a,", "[a]"} {
		s.expect("queue set held retentionGroups="+groups, "", command.ExitUsage, "retentionGroups=billing,audit")
	}
	s.ok("queue set held retentionGroups=[]", `"retentionGroups":\[\]`)

	const workers = `"workerGroups":\["mailers","__QUEUE_MODE__"\]`
	s.ok("queue create staffed --preset jobs workerGroups=mailers,__QUEUE_MODE__", workers)
	s.ok("queue set staffed retryLimit=1", workers)
	s.ok("topic describe staffed", `"queen.worker.groups":"mailers,__QUEUE_MODE__"`)
	s.ok("topic alter-config staffed --set queen.worker.groups=a,b", `"queen.worker.groups":"a,b"`)
	s.ok("queue get staffed", `"workerGroups":\["a","b"\]`)
	s.expect(`queue set staffed workerGroups=["a,b"]`, "", 1, "names without commas")
	s.expect("queue set staffed workerGroups=a,", "", command.ExitUsage, "workerGroups=billing,audit")
	s.expect("topic alter-config staffed --set queen.worker.groups=[a,b]", "", 1, "a list such as billing,audit")
	s.ok("topic alter-config staffed --set queen.worker.groups=[]", `"queen.worker.groups":""`)
	s.ok(`topic alter-config staffed --set queen.worker.groups=["c","d"]`, `"queen.worker.groups":"c,d"`)
	s.ok("queue set staffed workerGroups=[]", `"workerGroups":\[\]`)

	s.http = s.kafka
	s.expect("queue list", "", command.ExitRetry, "not its Kafka port")
}

func (s cliSession) output() {
	s.expect("produce shown -K : -Z -H h=1 -H h=2", "k:hello: world\r\n\r\n\x1b:\x1b[2J\u009b\n\xff:\xff\ngone:\n", 0, `"partition":"0".*created topic`)
	s.expect("produce shown -K :", "no key", 1, "line 1 of stdin.*no key separator")
	const rows = `KEY .* k +hello: world\n.*\\x1b +\\x1b\[2J\\u009b\n.*base64:/w== +base64:/w==\n.*gone +\(tombstone\)\n`
	for _, line := range []string{"consume shown", "queue browse shown", "pop shown -n 9 --auto-ack"} {
		s.ok(line+" -o table", rows)
	}
	s.expect("pop shown", "", 3, `nothing to pop from "shown"\n$`)
	s.ok("consume shown", `"key":"k","value":"hello: world","headers":\[{"key":"h","value":"1"},{"key":"h","value":"2"}\]}\n.*"valueBase64":"/w==".*"value":null`)
	for _, flags := range []string{"", "--values", "-o json"} {
		var out strings.Builder
		env := &command.Env{Ctx: s.Context(), Stdout: &out, Stderr: &out, Terminal: true}
		if code := command.Run(env, &commandLine{}, s.args("consume shown "+flags)); code != 0 || strings.ContainsAny(out.String(), "\x1b\u009b") {
			s.Errorf("consume %s on a terminal: code %d, output %q", flags, code, &out)
		}
	}
}

// follow checks that lines flow through while both commands keep running.
func (s cliSession) follow() {
	s.ok("queue set live", `"created":true`) // it has no partitions yet
	ctx, interrupt := context.WithTimeout(s.Context(), 2*time.Minute)
	defer interrupt()
	stdin, typed := io.Pipe()
	defer func() { _ = typed.Close() }()
	shown, stdout := io.Pipe()
	produced, consumed := make(chan int, 1), make(chan int, 1)
	go func() { produced <- run(ctx, s.args("produce live"), stdin, io.Discard, io.Discard); _ = stdin.Close() }()
	go func() {
		consumed <- run(ctx, s.args("consume live -f --values"), nil, stdout, stdout)
		_ = stdout.Close()
	}()
	lines := bufio.NewScanner(shown)
	await := func(want string) {
		if !lines.Scan() || lines.Text() != want {
			s.Fatalf("consumed %q, want %q", lines.Text(), want)
		}
	}
	for _, line := range []string{"a", "b"} {
		fmt.Fprintln(typed, line)
		await(line)
	}
	s.ok("produce live c -p new", "queued")
	await("c")
	interrupt()
	if p, c := <-produced, <-consumed; p != command.ExitFailed || c != 0 {
		s.Errorf("after an interrupt, produce exited with %d and consume with %d; want 1 and 0", p, c)
	}
}

func (s cliSession) purge() {
	s.ok("push jobs 1 -p a --id first", "queued")
	s.ok("push jobs 2 3 4 -p b", "queued")
	s.expect("queue purge jobs", "", 2, "--yes")
	s.expect("queue purge jobs -p c --yes", "", 3, "unknown partition")
	s.expect("queue purge jobs -p b --before-offset 9 --yes", "", 1, "out of range")
	s.ok("queue purge jobs -p b --before-offset 1 --yes", `"purged":1,`)
	s.ok("consume jobs --values", "^1\n3\n4\n$")
	s.ok("pop jobs -p b", `"data":3`) // a lease that outlives its message
	s.ok("queue purge jobs --yes -o table", "\n3 in all\n")
	s.expect("pop jobs", "", 3, "nothing to pop")
	s.ok("push jobs 1 -p a --id first", "duplicate")
	s.ok("push jobs 5 -p a", `"offset":1`)
	s.ok("pop jobs -p a", `"data":5`)
}

// pages uses more partitions than fit in one request.
func (s cliSession) pages() {
	s.ok("topic create wide -p 1001", `"partitions":1001`)
	s.ok("produce wide first -p 0", "queued")
	s.ok("produce wide last -p 1000", "queued")
	s.ok("consume wide --values --from -1h", "^first\nlast\n$")
	s.ok("consume wide --values -f -n 2", "^first\nlast\n$")
	s.ok("topic purge wide --yes", `"purged":2,`)
}

func (s cliSession) files() {
	s.ok("produce lines -f "+writeTemp(s.T, "a\nb\n"), `"stored":2`)
	s.expect("push pretty", "\ufeff{\r\n  \"a\": 1\r\n}\r\n2\r\n\r\n", 0, "queued")
	s.ok("push pretty --split-array --file "+writeTemp(s.T, "\xff\xfe[\x003\x00]\x00"), `^{"stored":1,"duplicates":0,"failed":0}\n$`)
	s.ok("consume pretty --values", "^{\"a\":1}\n2\n3\n$")
	s.expect("push bytes --bytes", "a\r\n1\r\n\n", 0, "queued")
	s.ok("consume bytes --values", "^a\r\n1\r\n\n$")
	s.expect("push pretty --id-field a", `[{"a":1}]`, 1, "--split-array")
	s.expect("push pretty --file /no/such", "", 1, "--file: open /no/such")
	s.expect("push pretty --file -", "1\n\n\""+strings.Repeat("x", 2<<20)+"\"\n", 1, `"stored":1,"duplicates":0,"failed":1.*line 3 of stdin.*too large`)
}

func (s cliSession) rerun() {
	var good strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&good, `{"id":%d,"shop":{"region":%d}}`+"\n", i, i%2)
	}
	const push = "push import --id-field id --partition-field shop.region --key-field id --file "
	bad, fixed := good.String()+"{oops}\n", good.String()+`{"id":"x","shop":{"region":"eu"}}`
	s.expect(push+writeTemp(s.T, bad), "", 1, "line 3001 of .*nothing was pushed")
	s.expect(push+"-", bad, 1, `"stored":3000,.*line 3001 of stdin.*first 3000 messages`)
	s.ok(push+writeTemp(s.T, fixed), `"stored":1,"duplicates":3000,"failed":0`)
	s.ok("consume import -p 1 --offset -1", `"offset":1499,.*"transactionId":"2999","key":"2999"`)
}
