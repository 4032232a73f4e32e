//go:build long

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync/atomic"

	"queenmq/cmd/queen/login"
)

// revocation disables one user after another. Every acknowledged change must be stored, and every
// broker must refuse the last disabled user but accept one that was not disabled.
type revocation struct {
	*scenario
	disabled atomic.Int64 // users 0 to disabled-1
}

const revocationPassword = "secret"

func revokedUser(number int64) string { return fmt.Sprint("leaver-", number) }

func startRevocation(s *scenario) workload {
	v := &revocation{scenario: s}
	s.must(v.create("stayer"))
	s.must(v.disableNext(nil))
	s.write(s.longest/2, v.disableNext)
	return workload{check: v.check, progress: func() int { return int(v.disabled.Load()) }}
}

func (v *revocation) create(name string) error {
	status, text, again, err := v.ask(http.MethodPost, "users", fields{"name": name, "password": revocationPassword})
	if err != nil || again && status != http.StatusCreated { // a retry or a late request finds the user
		return err
	}
	return decode("create user", status, text, nil)
}

func (v *revocation) disableNext(*rand.Rand) error {
	name := revokedUser(v.disabled.Load())
	if err := errors.Join(v.create(name), v.call(http.MethodPatch, "users/"+name, fields{"disabled": true}, nil)); err != nil {
		return err
	}
	v.disabled.Add(1)
	return nil
}

func (v *revocation) check() (string, error) {
	count := v.disabled.Load()
	var list struct {
		Users []struct {
			Name     string
			Disabled bool
		}
	}
	if err := v.call(http.MethodGet, "users", nil, &list); err != nil {
		return "", err
	}
	stored := map[string]bool{}
	for _, u := range list.Users {
		stored[u.Name] = u.Disabled
	}
	var found []string
	for number := range count {
		if !stored[revokedUser(number)] {
			found = append(found, revokedUser(number)+" is not disabled")
		}
	}
	err := v.eventually(func() (err error) {
		ctx, cancel := context.WithTimeout(v.ctx, 4*requestTimeout)
		defer cancel()
		for _, n := range v.site.Nodes {
			for user, want := range map[string]int{"stayer": http.StatusOK, revokedUser(count - 1): http.StatusUnauthorized} {
				as := transport{&login.Config{TLS: n.login.TLSConfig(), User: user, Password: revocationPassword}, n.http}
				if status, _, failed := as.send(ctx, n.HTTP.Addr(), http.MethodGet, "resources/queues", nil); status != want {
					err = errors.Join(err, failed, fmt.Errorf("%s got status %d from %s, want %d", user, status, n.HTTP.Addr(), want))
				}
			}
		}
		return err
	})
	return fmt.Sprintf("%d users disabled", count), errors.Join(violations(found), err)
}
