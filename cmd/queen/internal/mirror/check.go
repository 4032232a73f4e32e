package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/queen/api"
	"queenmq/store/delay"
)

// checkAttempts is how often Check asks the source, whose leaders may be changing.
const checkAttempts = 5

// Access describes the source's ACLs, quotas and users. A count is nil if the source did not tell.
type Access struct {
	ACLs   *int `json:"acls"`
	Quotas *int `json:"quotas"`
	// UsersToCreate are the source's SCRAM users that Queen lacks. Passwords cannot be read.
	UsersToCreate []string `json:"usersToCreate"`
}

// Check returns what a run would copy, and which conflicts it would find. It changes nothing.
func (m *Mirror) Check(ctx context.Context) (Result, error) {
	m.readOnly = true
	if err := m.begin(ctx); err != nil {
		return Result{}, err
	}
	if len(m.list()) == 0 {
		return Result{}, errNoTopics
	}
	err := insist(ctx, func() error {
		if err := m.refresh(ctx, false); err != nil {
			return err
		}
		if err := m.survey(ctx); err != nil {
			return fmt.Errorf("read the source's offsets: %w", err)
		}
		if err := m.compareTailsOnce(ctx); err != nil {
			return fmt.Errorf("compare the copy with the source: %w", err)
		}
		return m.copyGroups(ctx, true)
	})
	if kafkaread.LacksCoordinator(err) {
		m.groupsErr = err
	} else if err != nil {
		return Result{}, err
	}
	m.checkReading(ctx)
	status, err := m.queen().MirrorStatus(ctx)
	if err != nil {
		return Result{}, err
	}
	for _, here := range status.Groups {
		if g := m.groups[here.Group]; g != nil {
			g.Behind = here.Behind
		}
	}
	sizes, err := m.cfg.Source.Sizes(ctx)
	if err != nil {
		m.notices.once("the sizes are unknown, and need Describe on the source's cluster: %v", err)
	}
	access := m.checkAccess(ctx)
	r := m.result()
	r.Access = &access
	for i, t := range r.Topics {
		if size, ok := sizes[t.Topic]; ok {
			r.Topics[i].Bytes = &size
		}
	}
	return r, nil
}

// insist repeats a step a few times if it fails.
func insist(ctx context.Context, step func() error) error {
	err := step()
	for attempt := 1; err != nil && !fatal(err) && ctx.Err() == nil && attempt < checkAttempts; attempt++ {
		delay.Sleep(ctx, backoffMin<<attempt)
		err = step()
	}
	return err
}

// checkReading finds the topics that the login may not read, and warns of those that may lack tombstones.
func (m *Mirror) checkReading(ctx context.Context) {
	for _, t := range m.list() {
		if !t.copying() || len(t.partitions) == 0 {
			continue
		}
		first := t.partitions[0]
		if got := m.cfg.Source.Fetch(ctx, []kafkaread.Position{{Partition: first.at, Offset: first.source.End}}, 1, 1); kafkaread.Denied(got[0].Err) {
			m.update(func() { m.stop(t, denied("Read")) })
		}
		if slices.ContainsFunc(t.partitions, func(p *partition) bool { return p.unread() && p.mayLackTombstones(time.Now()) }) {
			m.notices.once("the mirror of %s has paused for longer than its delete.retention.ms, so it will stop if the source has compacted the new records", t.name)
		}
	}
}

func (m *Mirror) checkAccess(ctx context.Context) Access {
	a := Access{UsersToCreate: []string{}}
	if acls, err := m.sourceACLs(ctx); kafkaread.Denied(err) {
		// Without that permission, Kafka does not respond to the request for all users.
		m.notices.once("the source's ACLs, quotas and users are unknown and --acls would fail, because it denies Describe on its cluster")
		return a
	} else if err != nil {
		m.notices.once("--acls would fail: %v", err)
	} else {
		a.ACLs = new(len(acls))
	}
	if quotas, err := m.sourceQuotas(ctx); errors.Is(err, kafkaread.ErrUnsupported) {
		m.notices.once("%v", err)
	} else if err != nil {
		m.notices.once("--acls would fail: %v", err)
	} else {
		a.Quotas = new(len(quotas))
	}
	users, err := m.cfg.Source.Users(ctx)
	if err != nil {
		m.notices.once("the source's users are unknown, and need Kafka 2.7: %v", err)
	}
	here, _ := m.queen().Users(ctx) // without the permission, all users are listed
	for _, name := range users {
		if !slices.ContainsFunc(here.Users, func(u api.User) bool { return u.Name == name }) {
			a.UsersToCreate = append(a.UsersToCreate, name)
		}
	}
	return a
}
