//go:build release

package e2e

import (
	"fmt"
	"net/url"
	"testing"
)

// crashScript runs the jobs of one worker process, which has the empty directory $0. The job "poison"
// kills the worker. On its first attempt it waits until the seven others run, and they never finish.
// Later it waits a moment for others to start, and those that started beside it never finish.
const crashScript = `touch "$0/$QUEEN_JOB_ID"
	if [ $QUEEN_JOB_ID = poison ]; then
		while [ $QUEEN_JOB_ATTEMPT = 1 ] && [ $(ls "$0" | wc -l) -lt 8 ]; do sleep 0.05; done
		sleep 0.2
		kill -9 $PPID
	else
		sleep 0.2
		while [ $QUEEN_JOB_ATTEMPT = 1 ] || [ -e "$0/poison" ]; do kill -0 $PPID && sleep 0.1 || exit; done
	fi`

func TestJobThatKillsItsWorkerIsTheOnlyDeadLetter(t *testing.T) {
	t.Parallel()
	for ordered, maxDeliveries := range map[bool]int{false: 3, true: 2} {
		t.Run(fmt.Sprintf("ordered-%t-%d-deliveries", ordered, maxDeliveries), func(t *testing.T) {
			t.Parallel()
			q := newJobQueue(t)
			q.set(fmt.Sprintf(`{"ordered":%t,"maxDeliveries":%d}`, ordered, maxDeliveries))
			for _, id := range []string{"a", "b", "c", "poison", "d", "e", "f", "g"} {
				partition := "Default"
				if ordered {
					partition = id
				}
				_, err := q.broker.Push(q.ctx, fmt.Appendf(nil, `{"queue":%q,"partition":%q,"transactionId":%q,"payload":1}`, q.name, partition, id))
				q.must(err)
			}
			kills := 0
			for q.pending() > 0 {
				worker := q.command("--concurrency 8 --lease 5s --idle-timeout 500ms", "sh", "-c", crashScript, t.TempDir())
				if err := worker.Run(); worker.ProcessState.ExitCode() == -1 {
					kills++
				} else {
					q.must(err)
				}
			}
			letters, err := q.broker.DeadLetters(q.ctx, url.Values{"queue": {q.name}})
			q.must(err)
			var dead []string
			for _, d := range letters.Messages {
				dead = append(dead, *d.TransactionID)
			}
			if fmt.Sprint(dead) != "[poison]" || kills == 0 {
				t.Errorf("after %d kills the dead letters are %v, want only the poison", kills, dead)
			}
		})
	}
}
