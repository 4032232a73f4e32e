package suite

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"queenmq/cmd/queen/login"
)

// Case checks one behaviour of Apache Kafka against a running broker.
type Case struct {
	// Name is subject/behaviour, such as "produce/resend-answers-original-offset".
	Name string
	// Run checks the behaviour and reports failures to t. It must return when ctx ends.
	Run func(ctx context.Context, t *T)
}

// Cases returns all cases of the suite.
func Cases() []Case {
	return slices.Concat(versionCases, connCases, produceCases, idempotenceCases, fetchCases,
		sessionCases, offsetCases, groupCases, consumerGroupCases, groupMigrationCases, groupConfigCases,
		adminCases, configCases, compactionCases,
		partitionCases, inspectCases, nameCases, transactionCases, shareGroupCases, saslCases, aclCases, quotaCases, delegationTokenCases)
}

// Findings is the outcome of a case. A failure takes precedence over a skip.
type Findings struct {
	Failed, Skipped bool
	// Detail is the reason for a failure or skip, or else the case's notes.
	Detail string
}

// RunSteps runs the body of a case against the brokers, and cleans up after it.
func RunSteps(ctx context.Context, brokers []string, l *login.Config, timeout time.Duration, steps func(context.Context, *T)) Findings {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("not finished after %s", timeout))
	defer cancel()
	t := &T{ctx: ctx, brokers: brokers, login: l}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer t.finish()
		defer func() {
			// Fatalf and Skipf panic with stopped. Any other panic is a bug in the case, and fails
			// it.
			if p := recover(); p != nil && p != (stopped{}) {
				t.Errorf("panic: %v\n%s", p, debug.Stack())
			}
		}()
		steps(ctx, t)
	}()
	select {
	case <-done:
	case <-ctx.Done():
		t.Errorf("%v", context.Cause(ctx))
		select {
		case <-done:
		case <-time.After(cleanupMax):
			t.Errorf("still running %s later", cleanupMax)
		}
	}
	return t.findings()
}

func (t *T) findings() Findings {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case len(t.failures) > 0:
		return Findings{Failed: true, Detail: strings.Join(t.failures, "\n")}
	case t.skipped != "":
		return Findings{Skipped: true, Detail: t.skipped}
	}
	return Findings{Detail: strings.Join(t.notes, "; ")}
}
