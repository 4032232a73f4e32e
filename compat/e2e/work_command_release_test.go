//go:build release

package e2e

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"queenmq/compat/internal/harness"
	"queenmq/queen/api"
)

func TestWorkAcknowledgesByExitCode(t *testing.T) {
	t.Parallel()
	q := newJobQueue(t, "0", "3", "65", "75", "9")
	const script = `code=$(cat); echo "job $code"
		case $code in
		3) seq 5000 >&2; printf '%2048s' 'the end' >&2;;
		75) [ -e "$0" ] && exit 0; touch "$0";;
		9) kill -9 $$;;
		esac; exit $code`
	cmd := q.command("--idle-timeout 10ms --snooze 0s", "sh", "-c", script, filepath.Join(t.TempDir(), "snoozed"))
	cmd.Stderr = nil
	out, err := cmd.Output()
	if want := "job 0\njob 3\njob 65\njob 75\njob 75\njob 9\n"; err != nil || string(out) != want {
		t.Errorf("%v; printed %q, want %q", err, out, want)
	}
	q.expect(0, "exit status 3: the end", "exit status 65", "signal: killed")
}

func TestWorkPushesTheOutputWithTheCompletion(t *testing.T) {
	t.Parallel()
	q := newJobQueue(t, "1", "2", "3")
	q.must(q.command("--idle-timeout 10ms --result-queue "+q.name+"-results", "sh", "-c", `n=$(cat); [ $n = 3 ] || echo "[$n]"; [ $n != 2 ]`).Run())
	q.expect(0, "exit status 1")
	page, err := q.broker.Browse(q.ctx, url.Values{"queue": {q.name + "-results"}})
	if err != nil || len(page.Messages) != 1 || string(page.Messages[0].Data) != "[1]" {
		t.Errorf("%v; results %+v", err, page.Messages)
	}
}

func TestWorkPushesResultsOfNamedPartitionsToATopic(t *testing.T) {
	t.Parallel()
	q := newJobQueue(t)
	topic := q.name + "-results"
	_, err := q.broker.CreateTopic(q.ctx, topic, api.TopicRequest{Partitions: 3})
	q.must(err)
	for _, partition := range []string{"ann", "ann", "2"} {
		_, err := q.broker.Push(q.ctx, fmt.Appendf(nil, `{"queue":%q,"partition":%q,"payload":%[2]q}`, q.name, partition))
		q.must(err)
	}
	q.must(q.command("--idle-timeout 200ms --result-queue "+topic, "cat").Run())
	q.expect(0)
	page, err := q.broker.Browse(q.ctx, url.Values{"queue": {topic}})
	q.must(err)
	placed := map[string][]string{}
	for _, m := range page.Messages {
		placed[string(m.Data)] = append(placed[string(m.Data)], m.Partition)
	}
	if ann := placed[`"ann"`]; len(ann) != 2 || ann[0] != ann[1] || fmt.Sprint(placed[`"2"`]) != "[2]" {
		t.Errorf("the results are in the partitions %v", placed)
	}
}

func TestWorkRoutesResultsByKeyWhereTheKeyMatters(t *testing.T) {
	t.Parallel()
	for name, options := range map[string]string{
		"queue": `{"order":"key"}`, "named": `{"order":"key"}`,
		"topic": `{"order":"key"}`, "group": `{}`, "dedup": `{"dedupSource":"key","dedupWindowSeconds":600,"dedupScope":"partition"}`,
		"hash": `{"keyHash":"crc32"}`, "plain": `{}`,
	} {
		t.Run(name, func(t *testing.T) {
			q := newJobQueue(t)
			results, direct := q.name+"-results", ""
			switch name {
			case "queue": // from a topic
				q.name += "-topic"
				_, err := q.broker.CreateTopic(q.ctx, q.name, api.TopicRequest{Partitions: 6})
				q.must(err)
			case "named":
				direct = `"partition":"2",`
			default:
				_, err := q.broker.CreateTopic(q.ctx, results, api.TopicRequest{Partitions: 6})
				q.must(err)
			}
			_, err := q.broker.Configure(q.ctx, api.ConfigureRequest{Queue: results, Mode: "merge", Options: []byte(options)})
			q.must(err)
			if name == "group" {
				_, err := q.broker.Do(q.ctx, "POST", "/api/v1/pop/queue/"+results+"?order=key", nil)
				q.must(err)
			}
			const keys = 8
			for key := range keys {
				_, err := q.broker.Push(q.ctx,
					fmt.Appendf(nil, `{"queue":%q,"partition":"2","key":"%d","payload":%[2]d}`, q.name, key),
					fmt.Appendf(nil, `{`+direct+`"queue":%q,"transactionId":"direct-%d","key":"%[2]d","payload":%[2]d}`, results, key))
				q.must(err)
			}
			q.must(q.command("--idle-timeout 200ms --result-queue "+results, "cat").Run())
			page, err := q.broker.Browse(q.ctx, url.Values{"queue": {results}})
			q.must(err)
			sequences := map[string]int{}
			for _, m := range page.Messages {
				sequences[string(m.Data)+" in "+m.Partition]++
			}
			if len(sequences) != keys || len(page.Messages) != 2*keys {
				t.Errorf("messages by key and partition: %v", sequences)
			}
		})
	}
}

func TestWorkKeepsItsLoginFromTheProgram(t *testing.T) {
	t.Parallel()
	for flags, leaks := range map[string]bool{"": false, "--keep-env": true} {
		q := newJobQueue(t, "1")
		cmd := q.command("--idle-timeout 10ms "+flags, "env")
		cmd.Env = append(os.Environ(), "QUEEN_PASSWORD=SECRET", "QUEEN_URL=http://ann:SECRET@127.0.0.1:1", "QUEEN_DATABASE_URL=SECRET", "OTHER=kept")
		out, err := cmd.Output()
		if text := string(out); err != nil || strings.Contains(text, "SECRET") != leaks || !strings.Contains(text, "OTHER=kept") {
			t.Errorf("flags %q: %v; the secret is passed on: %t", flags, err, !leaks)
		}
	}
}

func TestWorkTellsTheProgramItsBrokerWithKeepEnv(t *testing.T) {
	t.Parallel()
	q := newJobQueue(t, "1")
	cmd := q.command("--idle-timeout 10ms --keep-env", "printenv", "QUEEN_URL")
	cmd.Env = append(os.Environ(), "QUEEN_URL=http://127.0.0.1:1")
	if out, err := cmd.Output(); err != nil || string(out) != q.url+"\n" {
		t.Errorf("%v; QUEEN_URL is %q, want that of --url", err, out)
	}
}

func TestWorkFinishesItsJobWhenItsOutputIsClosed(t *testing.T) {
	t.Parallel()
	q := newJobQueue(t, "1")
	reader, writer, err := os.Pipe()
	q.must(err)
	defer writer.Close()
	q.must(reader.Close()) // as when Ctrl-C ends the tee that logs the worker
	cmd := q.command("", "echo", "unread")
	cmd.Stdout = writer
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != 1 {
		t.Errorf("%v, want exit status 1", err)
	}
	q.expect(0)
}

func TestWorkFailsItsJobAndExitsWhenNobodyReadsItsOutput(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{"stdout": "echo unread", "stderr": "echo >&2"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newJobQueue(t, "1", "2")
			cmd := q.command("--output-timeout 100ms", "sh", "-c", script)
			if name == "stdout" {
				cmd.Stdout = q.unreadPipe()
			} else {
				cmd.Stderr = q.unreadPipe()
			}
			if err := cmd.Run(); cmd.ProcessState.ExitCode() != 1 {
				t.Errorf("%v, want exit status 1", err)
			}
			q.expect(1, "a write to the worker's "+name+" has blocked for 100ms; read it, redirect it to a file, or raise --output-timeout")
		})
	}
}

func TestWorkLosesNoJobToAProgramThatCannotStart(t *testing.T) {
	t.Parallel()
	q := newJobQueue(t, "1")
	q.set(`{"maxDeliveries":1}`)
	damaged := filepath.Join(t.TempDir(), "damaged")
	q.must(os.WriteFile(damaged, []byte("\x00 not a program"), 0o700))
	for program, code := range map[string]int{"no-such-program": 2, damaged: 1} {
		cmd := q.command("", program)
		cmd.Stderr = nil
		if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), "queen: cannot run") {
			t.Errorf("%s: %v: %s", program, cmd.ProcessState, out)
		}
	}
	q.expect(1)
	if out, err := q.command("--idle-timeout 10ms", "printenv", "QUEEN_JOB_ATTEMPT").Output(); err != nil || string(out) != "1\n" {
		t.Errorf("%v; the next worker ran the attempts %q, want 1", err, out)
	}
}

func TestWorkCountsASnoozeUnlessToldOtherwise(t *testing.T) {
	t.Parallel()
	const script = `echo $QUEEN_JOB_ATTEMPT | tee -a "$0"; [ $(wc -l < "$0") -eq 3 ] || exit 75`
	for flags, want := range map[string]string{"": "1\n2\n3\n", "--uncounted-snooze": "1\n1\n1\n"} {
		q := newJobQueue(t, "1")
		out, err := q.command("--idle-timeout 10ms --snooze 0s "+flags, "sh", "-c", script, filepath.Join(t.TempDir(), "runs")).Output()
		if err != nil || string(out) != want {
			t.Errorf("flags %q: %v; ran the attempts %q, want %q", flags, err, out, want)
		}
	}
}

func TestAckCommandPostpones(t *testing.T) {
	t.Parallel()
	q := newJobQueue(t, "1")
	q.set(`{"maxDeliveries":1}`)
	const script = `for i in 1 2; do "$0" pop "$1" --url "$2" -o json | "$0" ack --url "$2" --status postpone || exit; done`
	if out, err := exec.CommandContext(q.ctx, "sh", "-c", script, harness.Executable(t), q.name, q.url).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	q.expect(1)
}

func TestWorkEndsTheProcessGroupOfAJob(t *testing.T) {
	t.Parallel()
	t.Run("timeout", func(t *testing.T) {
		t.Parallel()
		q := newJobQueue(t, "1")
		q.must(q.command("--timeout 10ms --idle-timeout 10ms", "sleep", "600").Run())
		q.expect(0, "timed out")
	})
	t.Run("exit", func(t *testing.T) {
		t.Parallel()
		q := newJobQueue(t, "1")
		worker, awaitExit := q.startScript("--idle-timeout 10ms", `sleep 600 & echo >&3`)
		awaitExit()
		q.must(worker.Wait())
		q.expect(0)
	})
	t.Run("lost-lease", func(t *testing.T) {
		t.Parallel()
		q := newJobQueue(t, "1")
		_, awaitExit := q.startScript("--lease 3s", stubborn)
		_, err := q.broker.Seek(q.ctx, api.DefaultGroup, q.name, api.SeekRequest{ToEnd: true})
		q.must(err)
		awaitExit()
		q.expect(0)
	})
	t.Run("shutdown-timeout", func(t *testing.T) {
		t.Parallel()
		q := newJobQueue(t, "1")
		worker, awaitExit := q.startScript("--shutdown-timeout 0s", `trap 'exit 0' TERM; sleep 600 & echo >&3; wait`)
		q.must(worker.Process.Signal(syscall.SIGTERM))
		awaitExit()
		q.must(worker.Wait())
		q.expect(1)
	})
	for _, order := range []string{"partition", "none"} {
		t.Run("last-delivery-"+order, func(t *testing.T) {
			t.Parallel()
			q := newJobQueue(t, "1")
			_, err := q.broker.Configure(q.ctx, api.ConfigureRequest{Queue: q.name, Options: fmt.Appendf(nil, `{"maxDeliveries":1,"order":%q}`, order)})
			q.must(err)
			worker, awaitExit := q.startScript("--shutdown-timeout 0s", `echo >&3; exec sleep 600`)
			q.must(worker.Process.Signal(syscall.SIGTERM))
			awaitExit()
			q.must(worker.Wait())
			q.must(q.command("--idle-timeout 1ms", "true").Run())
			q.expect(0)
		})
	}
	t.Run("second-signal", func(t *testing.T) {
		t.Parallel()
		q := newJobQueue(t, "1")
		q.stderr = q.unreadPipe() // the message about the signal must not hold up the exit
		worker, awaitExit := q.startScript("--shutdown-timeout 1h", stubborn)
		exited := make(chan struct{})
		go func() {
			for repeat := time.Tick(300 * time.Millisecond); worker.Process.Signal(syscall.SIGTERM) == nil; {
				select {
				case <-repeat:
				case <-exited:
					return
				}
			}
		}()
		defer close(exited)
		awaitExit()
	})
	t.Run("killed-worker", func(t *testing.T) {
		t.Parallel()
		if runtime.GOOS != "linux" {
			t.Skip("only Linux signals a process when its parent dies")
		}
		q := newJobQueue(t, "1")
		worker, awaitExit := q.startScript("", `echo >&3; exec sleep 600`)
		q.must(worker.Process.Kill())
		awaitExit()
	})
}
