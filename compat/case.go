package compat

import (
	"context"

	"queenmq/compat/internal/suite"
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
	var cases []Case
	for _, c := range suite.Cases() {
		cases = append(cases, Case{c.Name, func(ctx context.Context, t *T) { c.Run(ctx, t.internal()) }})
	}
	return cases
}

// T records the result of a case.
type T suite.T // not an alias, which would export the suite's helper methods

func (t *T) internal() *suite.T { return (*suite.T)(t) }

// Errorf records a failure and lets the case continue.
func (t *T) Errorf(format string, args ...any) { t.internal().Errorf(format, args...) }

// Fatalf records a failure and ends the case. Only the case's own goroutine may call it.
func (t *T) Fatalf(format string, args ...any) { t.internal().Fatalf(format, args...) }

// Skipf ends the case as skipped, because the broker lacks a feature that the case needs.
func (t *T) Skipf(format string, args ...any) { t.internal().Skipf(format, args...) }

// Notef adds a measurement to the detail of a passing case.
func (t *T) Notef(format string, args ...any) { t.internal().Notef(format, args...) }
