package access

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"

	"queenmq/store"
)

// Quota keys. The last two are stored for Kafka's tools, and have no effect.
const (
	ProducerByteRate       = "producer_byte_rate"
	ConsumerByteRate       = "consumer_byte_rate"
	RequestPercentage      = "request_percentage"
	ControllerMutationRate = "controller_mutation_rate"
)

// QuotaEnforced reports whether the quota with a key has an effect. Only the byte rates do.
func QuotaEnforced(key string) bool { return key == ProducerByteRate || key == ConsumerByteRate }

// QuotaEntitiesMax limits the entities that have quotas.
const QuotaEntitiesMax = 20_000

// QuotaScope says which users, or which client ids, a quota is for.
type QuotaScope int8

// The scopes.
const (
	ScopeNone    QuotaScope = iota // the entity does not have this part
	ScopeDefault                   // each one that has no quota of its own
	ScopeNamed
)

// QuotaName is the user or client id part of an entity. Name is set only with ScopeNamed.
type QuotaName struct {
	Scope QuotaScope
	Name  string
}

func (n QuotaName) String() string {
	switch n.Scope {
	case ScopeNone:
		return "any"
	case ScopeDefault:
		return "default"
	default:
		return strconv.Quote(n.Name)
	}
}

func (n QuotaName) valid() bool {
	if n.Scope == ScopeNamed {
		return validName(n.Name)
	}
	return n.Name == "" && (n.Scope == ScopeNone || n.Scope == ScopeDefault)
}

func (n QuotaName) compare(other QuotaName) int {
	return cmp.Or(cmp.Compare(n.Scope, other.Scope), cmp.Compare(n.Name, other.Name))
}

// QuotaEntity is a user, a client id, or a combination of both.
type QuotaEntity struct{ User, Client QuotaName }

func (e QuotaEntity) String() string { return fmt.Sprintf("user %s, client id %s", e.User, e.Client) }

// Quota holds the limits of an entity by key.
type Quota struct {
	Entity QuotaEntity
	Values map[string]float64
}

// Quotas returns all quotas, sorted by entity.
func (m *Image) Quotas() []Quota {
	var all []Quota
	for entity, values := range m.quotas {
		all = append(all, Quota{entity, values})
	}
	slices.SortFunc(all, func(a, b Quota) int {
		return cmp.Or(a.Entity.User.compare(b.Entity.User), a.Entity.Client.compare(b.Entity.Client))
	})
	return all
}

// Quota returns the limit for a client, by Kafka's order of precedence. Clients with the
// same bucket share the limit.
func (m *Image) Quota(user, clientID, key string) (limit float64, bucket QuotaEntity, ok bool) {
	if len(m.quotas) == 0 {
		return 0, bucket, false
	}
	users := [...]QuotaName{{ScopeNamed, user}, {Scope: ScopeDefault}, {}}
	clients := [...]QuotaName{{ScopeNamed, clientID}, {Scope: ScopeDefault}, {}}
	for _, u := range users {
		for _, c := range clients {
			limit, ok = m.quotas[QuotaEntity{u, c}][key]
			if !ok {
				continue
			}
			if u.Scope != ScopeNone {
				bucket.User = users[0]
			}
			if c.Scope != ScopeNone {
				bucket.Client = clients[0]
			}
			return limit, bucket, true
		}
	}
	return 0, bucket, false
}

// QuotaChange sets or removes one limit.
type QuotaChange struct {
	Entity QuotaEntity
	Key    string
	Value  float64
	Remove bool
}

// Validate reports why the change cannot be stored.
func (c QuotaChange) Validate() error {
	byteRate := QuotaEnforced(c.Key)
	switch {
	case c.Entity == QuotaEntity{}:
		return invalid("a quota needs a user, a client id or both")
	case !c.Entity.User.valid() || !c.Entity.Client.valid():
		return invalid("the user and client id of a quota must be %s", nameRule)
	case !byteRate && c.Key != RequestPercentage && c.Key != ControllerMutationRate:
		return invalid("unknown quota %.80q: use %s or %s", c.Key, ProducerByteRate, ConsumerByteRate)
	case c.Remove:
		return nil
	case math.IsNaN(c.Value) || c.Value <= 0 || c.Value > math.MaxInt64:
		return invalid("quota %s is %v: it must be above 0 and at most 2^63", c.Key, c.Value)
	case byteRate && c.Value != math.Trunc(c.Value):
		return invalid("quota %s is %v: it must be a whole number", c.Key, c.Value)
	}
	return nil
}

// AlterQuotas applies all of the changes or none. Of two changes to one limit, the later wins.
func (s *Service) AlterQuotas(ctx context.Context, by *Identity, changes []QuotaChange) error {
	for _, c := range changes {
		if err := c.Validate(); err != nil {
			return err
		}
	}
	return s.change(ctx, by, func(m *Image) (change store.AccessChange, err error) {
		seen, added := map[QuotaChange]bool{}, map[QuotaEntity]bool{}
		for _, c := range slices.Backward(changes) {
			limit := QuotaChange{Entity: c.Entity, Key: c.Key}
			if seen[limit] {
				continue
			}
			seen[limit] = true
			if old, ok := m.quotas[c.Entity][c.Key]; ok {
				change.DeleteQuotas = append(change.DeleteQuotas, c.Entity.row(c.Key, old))
			}
			if c.Remove {
				continue
			}
			change.InsertQuotas = append(change.InsertQuotas, c.Entity.row(c.Key, c.Value))
			if m.quotas[c.Entity] == nil {
				added[c.Entity] = true
			}
			if len(m.quotas)+len(added) > QuotaEntitiesMax {
				return change, invalid("a cluster holds quotas for at most %d entities: use defaults", QuotaEntitiesMax)
			}
		}
		return change, nil
	})
}

func (e QuotaEntity) row(key string, value float64) store.QuotaRow {
	return store.QuotaRow{
		UserScope: int8(e.User.Scope), User: e.User.Name, ClientScope: int8(e.Client.Scope), ClientID: e.Client.Name, Key: key, Value: value,
	}
}

func entityFromRow(r store.QuotaRow) QuotaEntity {
	return QuotaEntity{QuotaName{QuotaScope(r.UserScope), r.User}, QuotaName{QuotaScope(r.ClientScope), r.ClientID}}
}

// changeQuotas returns a copy of quotas with the change. It shares the values of the other entities.
func changeQuotas(quotas map[QuotaEntity]map[string]float64, c store.AccessChange) map[QuotaEntity]map[string]float64 {
	quotas = cloneMap(quotas)
	for _, row := range c.DeleteQuotas {
		entity := entityFromRow(row)
		quotas[entity] = cloneMap(quotas[entity])
		delete(quotas[entity], row.Key)
		if len(quotas[entity]) == 0 {
			delete(quotas, entity)
		}
	}
	for _, row := range c.InsertQuotas {
		entity := entityFromRow(row)
		quotas[entity] = cloneMap(quotas[entity])
		quotas[entity][row.Key] = row.Value
	}
	return quotas
}
