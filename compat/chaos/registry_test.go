//go:build long

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// schemaContest sends two conflicting schemas to each new subject, twice each and at once. Exactly one must be accepted,
// with one id and one version. That id must be readable at once at any broker, and must never stand for another schema.
type schemaContest struct {
	*scenario
	subjects atomic.Int64
	accepted []registered // by subject; only the writer and then check use it
}

type registered struct {
	ID, Version int
	Schema      string
}

func startSchemaContest(s *scenario) workload {
	c := &schemaContest{scenario: s}
	s.write(200*time.Millisecond, c.contest)
	return workload{check: c.check, progress: func() int { return int(c.subjects.Load()) }}
}

func contestPath(subject int) string {
	return fmt.Sprintf("/registry/subjects/contest-%d-value/versions", subject)
}

func (c *schemaContest) contest(*rand.Rand) error {
	subject := len(c.accepted)
	var results [4]registered
	var errs [4]error
	var wg sync.WaitGroup
	for i := range results {
		wg.Go(func() {
			schema := fmt.Sprintf(`{"type":"fixed","name":"F","size":%d}`, 2*subject+i%2)
			status, text, _, err := c.ask(http.MethodPost, contestPath(subject), fields{"schema": schema})
			if err == nil && status != http.StatusConflict {
				results[i].Schema = schema
				err = errors.Join(decode("register", status, text, &results[i]), c.checkID(&results[i]))
			}
			errs[i] = err
		})
	}
	wg.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		return err
	}
	if results[0] != results[2] || results[1] != results[3] || results[0].Version+results[1].Version != 1 {
		return fmt.Errorf("two conflicting schemas, each sent twice, became %+v", results)
	}
	c.accepted = append(c.accepted, results[results[1].Version])
	c.subjects.Add(1)
	return nil
}

func (c *schemaContest) checkID(want *registered) error {
	var got registered
	err := c.call(http.MethodGet, fmt.Sprint("/registry/schemas/ids/", want.ID), nil, &got)
	if err == nil && got.Schema != want.Schema {
		return fmt.Errorf("the id %d was given to %s, but stands for %s", want.ID, want.Schema, got.Schema)
	}
	return err
}

func (c *schemaContest) check() (string, error) {
	var found []string
	for subject, want := range c.accepted {
		var versions []int
		if err := errors.Join(c.checkID(&want), c.call(http.MethodGet, contestPath(subject), nil, &versions)); err != nil || !slices.Equal(versions, []int{1}) {
			found = append(found, fmt.Sprintf("subject %d has the versions %v: %v", subject, versions, err))
		}
	}
	return fmt.Sprint(len(c.accepted), " subjects"), violations(found)
}
