package access

import (
	"context"

	"queenmq/store"
)

const (
	// ACLsMax limits the ACLs of a cluster, because every broker rereads them after a change.
	ACLsMax = 100_000
	// FiltersMax limits the filters of one deletion.
	FiltersMax = 10_000
)

// CreateACLs stores all of the ACLs or none. An ACL that already exists is not an error.
func (s *Service) CreateACLs(ctx context.Context, by *Identity, acls []ACL) error {
	for _, a := range acls {
		if err := a.Validate(); err != nil {
			return err
		}
	}
	return s.change(ctx, by, func(m *Image) (change store.AccessChange, err error) {
		stored := make(map[ACL]bool, len(m.acls))
		for _, a := range m.acls {
			stored[a] = true
		}
		for _, a := range acls {
			if stored[a] {
				continue
			}
			if len(stored) >= ACLsMax {
				return change, invalid("a cluster holds at most %d ACLs: use prefixed ACLs or roles", ACLsMax)
			}
			stored[a] = true
			change.InsertACLs = append(change.InsertACLs, a.row())
		}
		return change, nil
	})
}

// DeleteACLs deletes the ACLs that match any filter, and returns the matches of each filter.
func (s *Service) DeleteACLs(ctx context.Context, by *Identity, filters []Filter) ([][]ACL, error) {
	if len(filters) > FiltersMax {
		return nil, invalid("%d filters: send at most %d at a time", len(filters), FiltersMax)
	}
	for _, f := range filters {
		if err := f.Validate(); err != nil {
			return nil, err
		}
	}
	matches := make([][]ACL, len(filters))
	err := s.change(ctx, by, func(m *Image) (change store.AccessChange, err error) {
		deleted, total := map[ACL]bool{}, 0
		for i, f := range filters {
			matches[i] = m.ACLs(f)
			total += len(matches[i])
			if total > ACLsMax {
				return change, invalid("the filters have more than %d matches: send fewer at a time", ACLsMax)
			}
			for _, a := range matches[i] {
				if !deleted[a] {
					deleted[a] = true
					change.DeleteACLs = append(change.DeleteACLs, a.row())
				}
			}
		}
		return change, nil
	})
	if err != nil {
		return nil, err
	}
	return matches, nil
}

func (a ACL) row() store.ACLRow {
	return store.ACLRow{
		Kind: int8(a.Kind), Pattern: int8(a.Pattern), Name: a.Name, Principal: a.Principal, Host: a.Host,
		Operation: int8(a.Operation), Allow: a.Permission == Allow,
	}
}

func aclFromRow(r store.ACLRow) ACL {
	a := ACL{Kind(r.Kind), Pattern(r.Pattern), r.Name, r.Principal, r.Host, Operation(r.Operation), Deny}
	if r.Allow {
		a.Permission = Allow
	}
	return a
}
