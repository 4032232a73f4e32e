package compat

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/login"
	"queenmq/compat/internal/suite"
)

// Outcome says whether a case passed, failed or was skipped.
type Outcome string

// The outcomes of a case. Skip means that the broker lacks a feature that the case needs, such as
// an API version. A skip is not a failure.
const (
	Pass Outcome = "pass"
	Fail Outcome = "fail"
	Skip Outcome = "skip"
)

// Result is the outcome of one case.
type Result struct {
	Name   string  `json:"name"`
	Result Outcome `json:"result"`
	MS     int64   `json:"ms"`
	// Detail is the reason for a failure or skip. For a pass it holds any measurements.
	Detail string `json:"detail"`
}

// Report is the outcome of a run, in the order of Cases.
type Report struct {
	Cases []Result `json:"cases"`
}

// Failed reports whether any case failed.
func (r Report) Failed() bool {
	return slices.ContainsFunc(r.Cases, func(c Result) bool { return c.Result == Fail })
}

// Options selects the cases to run and the brokers to run them against.
type Options struct {
	// Brokers are the bootstrap addresses, as host:port.
	Brokers []string
	// Filter is a regular expression on case names; empty runs all.
	Filter string
	// Timeout limits the duration of each case; 0 means 90 s.
	Timeout time.Duration
	// Parallel is the number of cases that run at once; 0 means 4. Each case uses its own topics
	// and groups.
	Parallel int
	// Each, if set, is called with each result as soon as the case ends. Calls do not overlap.
	Each func(Result)
	// Login, if set, holds the TLS settings and a superuser's credentials. The cases that
	// create users and check their permissions run only with a SASL login.
	Login *login.Config
}

func (o Options) withDefaults() Options {
	if o.Timeout == 0 {
		o.Timeout = 90 * time.Second
	}
	if o.Parallel == 0 {
		o.Parallel = 4
	}
	return o
}

func (o Options) validate() error {
	if len(o.Brokers) == 0 {
		return fmt.Errorf("compat: no brokers given")
	}
	if o.Timeout < 0 {
		return fmt.Errorf("compat: timeout %s is negative", o.Timeout)
	}
	if o.Parallel < 0 {
		return fmt.Errorf("compat: parallel %d is negative", o.Parallel)
	}
	return nil
}

// Run runs the selected cases and reports the result of each. It returns an error if the options
// are invalid, no broker is reachable or ctx ends. A failed case is not an error.
func Run(ctx context.Context, o Options) (Report, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return Report{}, err
	}
	filter, err := regexp.Compile(o.Filter)
	if err != nil {
		return Report{}, fmt.Errorf("compat: filter: %w", err)
	}
	cases := slices.DeleteFunc(Cases(), func(c Case) bool { return !filter.MatchString(c.Name) })
	if len(cases) == 0 { // an empty run would look like a success
		return Report{}, fmt.Errorf("compat: no case matches %q; list the cases with queen compat --list", o.Filter)
	}
	if err := reach(ctx, o.Brokers, o.Login); err != nil {
		return Report{}, err
	}
	report := Report{Cases: make([]Result, len(cases))}
	var wg sync.WaitGroup
	var each sync.Mutex
	turns := make(chan struct{}, o.Parallel)
	for i, c := range cases {
		turns <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		wg.Go(func() {
			defer func() { <-turns }()
			r := RunCase(ctx, o, c)
			report.Cases[i] = r
			if o.Each != nil {
				each.Lock()
				defer each.Unlock()
				o.Each(r)
			}
		})
	}
	wg.Wait()
	if ctx.Err() != nil {
		return Report{}, fmt.Errorf("compat: interrupted: %w", context.Cause(ctx))
	}
	return report, nil
}

// RunCase runs one case.
func RunCase(ctx context.Context, o Options, c Case) Result {
	o = o.withDefaults()
	start := time.Now()
	f := suite.RunSteps(ctx, o.Brokers, o.Login, o.Timeout, func(ctx context.Context, t *suite.T) { c.Run(ctx, (*T)(t)) })
	r := Result{Name: c.Name, Result: Pass, MS: time.Since(start).Milliseconds(), Detail: f.Detail}
	if f.Failed {
		r.Result = Fail
	} else if f.Skipped {
		r.Result = Skip
	}
	return r
}

// reach waits up to 15 s for a broker to respond, so that a wrong address causes one clear error
// instead of a failure in every case.
func reach(ctx context.Context, brokers []string, l *login.Config) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	cl, err := kgo.NewClient(l.KafkaOptions(kgo.SeedBrokers(brokers...))...)
	if err != nil {
		return fmt.Errorf("compat: %w", err)
	}
	defer cl.Close()
	if err := cl.Ping(ctx); err != nil {
		return fmt.Errorf("compat: cannot reach a broker at %s: %w", strings.Join(brokers, ", "), err)
	}
	return nil
}
