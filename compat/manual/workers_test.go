//go:build long

package manual

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
)

// longLease does not expire during a test.
const longLease = 600

// startExtendingOften runs a worker that extends its leases three times a second. The broker grants
// long ones, so that a stall of the machine does not end them.
func (w *workerRig) startExtendingOften(f fault) {
	w.Helper()
	w.start(2, func(r request, forward relay) (int, string) {
		r.path = strings.Replace(r.path, "leaseSeconds=2", fmt.Sprint("leaseSeconds=", longLease), 1)
		return f(r, forward)
	})
}

func TestManualWorkersCarryTheirAcksAndReportFailures(t *testing.T) {
	t.Parallel()
	inEachLanguage(t, func(w *workerRig) {
		w.push("first", "fail")
		w.call(http.MethodPost, "push", fields{"items": []fields{{"queue": w.queue, "transactionIdBase64": "/w==", "payload": "binary id"}}}, nil)
		w.start(longLease, func(r request, forward relay) (int, string) {
			if !strings.HasPrefix(r.path, "pop/") {
				w.Errorf("a request that is no pop: %s", r.path)
			}
			return forward(r)
		})
		w.awaitOutput("started binary id 1")
		w.awaitPending(0)
		if dead := w.deadLetters(); len(dead) != 1 || !strings.Contains(dead[0], "no such address") {
			w.Errorf("the dead letters have the errors %.100q", dead)
		}
	})
}

func TestManualWorkersKeepALongJobBeyondItsLease(t *testing.T) {
	t.Parallel()
	inEachLanguage(t, func(w *workerRig) {
		const leaseSeconds = 2
		var firstSeen sync.Map // by lease: after a stall of the machine, the job starts again under a new one
		var outlived atomic.Bool
		w.push("hold")
		w.start(leaseSeconds, func(r request, forward relay) (int, string) {
			first, _ := firstSeen.LoadOrStore(r.path, time.Now())
			late := time.Since(first.(time.Time)) > leaseSeconds*time.Second
			status, response := forward(r)
			if late && strings.HasSuffix(r.path, "/extend") && strings.Contains(response, `"success":true`) {
				outlived.Store(true)
			}
			return status, response
		})
		poll.Until(w, "an extension after the lease's first end", outlived.Load)
		w.release()
		w.awaitPending(0)
	})
}

func TestManualWorkersNoticeALostLease(t *testing.T) {
	t.Parallel()
	inEachLanguage(t, func(w *workerRig) {
		w.push("hold")
		w.startExtendingOften(noFault)
		w.awaitOutput("started hold")
		w.call(http.MethodPost, "consumer-groups/__QUEUE_MODE__/queues/"+w.queue+"/seek", fields{"toEnd": true}, nil)
		w.push("next")
		for _, text := range []string{"extension rejected:", "told", "ack rejected:", "started next"} {
			w.awaitOutput(text)
		}
	})
}

func TestManualWorkersStopACanceledJob(t *testing.T) {
	t.Parallel()
	inEachLanguage(t, func(w *workerRig) {
		w.call(http.MethodPost, "push", fields{"items": []fields{{"queue": w.queue, "transactionId": "unwanted", "payload": "hold"}}}, nil)
		w.startExtendingOften(noFault)
		w.awaitOutput("started hold")
		w.call(http.MethodPost, "jobs/"+w.queue+"/unwanted/cancel", fields{}, nil)
		w.push("next")
		for _, text := range []string{"told", "job canceled:", "started next"} {
			w.awaitOutput(text)
		}
	})
}

func TestManualWorkersReturnAJobWhoseExtensionIsDenied(t *testing.T) {
	t.Parallel()
	inEachLanguage(t, func(w *workerRig) {
		w.push("hold")
		w.startExtendingOften(func(r request, forward relay) (int, string) {
			if strings.HasSuffix(r.path, "/extend") {
				return http.StatusForbidden, "{}"
			}
			return forward(r)
		})
		w.awaitOutput("told")
		w.awaitOutput("started hold 2") // the handler stopped early, so the job must not be completed
	})
}

func TestManualWorkersRepeatAnAckUntilItIsStored(t *testing.T) {
	t.Parallel()
	for name, first := range map[string]fault{
		"lost request":  func(request, relay) (int, string) { return hangUp, "" },
		"lost response": func(r request, forward relay) (int, string) { forward(r); return hangUp, "" },
		"over a quota":  func(request, relay) (int, string) { return http.StatusTooManyRequests, "{}" },
		"only the ack fails": func(request, relay) (int, string) {
			return http.StatusOK, `{"messages":[],"acknowledgments":[{"success":false,"code":"unavailable"}]}`
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inEachLanguage(t, func(w *workerRig) {
				var acks atomic.Int32
				w.push("first")
				w.start(longLease, func(r request, forward relay) (int, string) {
					if strings.Contains(r.body, "completed") && acks.Add(1) == 1 {
						return first(r, forward)
					}
					return forward(r)
				})
				poll.Until(w, "the repeated ack", func() bool { return acks.Load() > 1 })
				w.awaitPending(0)
			})
		})
	}
}

func TestManualWorkersFinishTheirJobAtShutdown(t *testing.T) {
	t.Parallel()
	inEachGroup(t, func(w *workerRig) {
		var acks atomic.Int32
		w.push("hold", "next")
		w.start(longLease, func(r request, forward relay) (int, string) {
			if r.path == "ack" && acks.Add(1) == 1 {
				return http.StatusServiceUnavailable, "{}"
			}
			return forward(r)
		})
		w.awaitOutput("started hold")
		w.signal()
		w.release()
		w.awaitExit(0)
		w.wantUntouched("next")
	})
}

func TestManualWorkersReturnAJobThatArrivesAtShutdown(t *testing.T) {
	t.Parallel()
	inEachGroup(t, func(w *workerRig) {
		var leased atomic.Bool
		signaled, done := context.WithCancel(w.Context())
		defer done()
		w.push("late")
		w.start(longLease, func(r request, forward relay) (int, string) {
			status, response := forward(r)
			if strings.Contains(response, `"late"`) {
				leased.Store(true)
				<-signaled.Done()
			}
			return status, response
		})
		poll.Until(w, "the pop", leased.Load)
		w.signal()
		done()
		w.awaitExit(0)
		w.wantUntouched("late")
	})
}

func TestManualWorkersStopWhileTheBrokerIsDown(t *testing.T) {
	t.Parallel()
	inEachLanguage(t, func(w *workerRig) {
		w.start(longLease, func(request, relay) (int, string) { return hangUp, "" })
		w.awaitOutput("will retry:")
		w.signal()
		w.awaitExit(0)
	})
}

func TestManualWorkersExitWithTheBrokersRefusal(t *testing.T) {
	t.Parallel()
	inEachLanguage(t, func(w *workerRig) {
		w.start(1_000_000, noFault)
		w.awaitExit(1)
		w.awaitOutput("leaseSeconds: must be")
	})
}
