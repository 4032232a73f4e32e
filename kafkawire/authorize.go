package kafkawire

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"

	"github.com/google/uuid"

	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// permission is an operation on a type of resource.
type permission struct {
	op   access.Operation
	kind access.Kind
}

// needs lists the permissions that a request requires on the resources it names.
type needs []permission

func onTopic(op access.Operation) permission   { return permission{op, access.KindTopic} }
func onGroup(op access.Operation) permission   { return permission{op, access.KindGroup} }
func onCluster(op access.Operation) permission { return permission{op, access.KindCluster} }
func onTxnID(op access.Operation) permission   { return permission{op, access.KindTransactionalID} }

// Kafka has one error code for each type of resource.
var (
	errTopicDenied           = errors.New("topic authorization failed")
	errGroupDenied           = errors.New("group authorization failed")
	errClusterDenied         = errors.New("cluster authorization failed")
	errTransactionalIDDenied = errors.New("transactional id authorization failed")
	errTokenOwnerDenied      = errors.New("delegation token authorization failed")

	deniedErrors = map[access.Kind]error{
		access.KindTopic: errTopicDenied, access.KindGroup: errGroupDenied,
		access.KindCluster: errClusterDenied, access.KindTransactionalID: errTransactionalIDDenied,
		access.KindUser: errTokenOwnerDenied,
	}
)

// require returns an error for codeOf unless the client may perform op on the resource. A
// denial is audited. To filter a list, use r.checker.Allowed instead.
func (r *request) require(op access.Operation, resource access.Resource) error {
	return denial(resource.Kind, r.checker.Require(op, resource))
}

// caller returns the client of a request, for administrative operations.
func (c *conn) caller(ctx context.Context, r *request) admin.Caller {
	return c.srv.admin.As(ctx, r.identity)
}

// requireOnCluster returns an error for codeOf unless the client may perform an action on the cluster.
func (c *conn) requireOnCluster(ctx context.Context, r *request, a admin.Action) error {
	return denial(access.KindCluster, c.caller(ctx, r).Require(a, "", ""))
}

// requireTopic is require for a topic. A name that Kafka forbids counts as unknown.
func (r *request) requireTopic(op access.Operation, topic string) error {
	if !validTopicName(topic) {
		return queentype.ErrUnknownQueue
	}
	return r.require(op, access.Topic(topic))
}

// requireCreate requires Create on the topic or on the cluster.
func (r *request) requireCreate(topic string) error {
	return denial(access.KindTopic, r.checker.RequireCreate(topic))
}

// topicError returns the code and message for an error of an operation of admin.Caller on a topic.
func (c *conn) topicError(ctx context.Context, r *request, err error) (int16, *string) {
	err = c.logUnexpected(r, denial(access.KindTopic, orClientTimeout(ctx, err)))
	return codeOf(err), message(err)
}

func denial(kind access.Kind, err error) error {
	if errors.Is(err, access.ErrDenied) {
		return fmt.Errorf("%w: %w", deniedErrors[kind], err)
	}
	return err
}

// hides reports whether a topic must be left out of a list.
func (r *request) hides(topic string) bool {
	return !r.checker.Allowed(access.Describe, access.Topic(topic))
}

// unrestricted reports whether ACLs do not apply to id.
func (s *Server) unrestricted(id *access.Identity) bool {
	return s.cfg.Access == nil || s.cfg.Access.Image().Superuser(id)
}

// watchPermission returns a context for a wait. If the client loses the permission, the
// context ends with the error of r.require as its cause.
func (c *conn) watchPermission(ctx context.Context, r *request, op access.Operation, resource access.Resource) (context.Context, context.CancelFunc) {
	return c.srv.cfg.Access.Watch(ctx, func(*access.Image) error { return r.require(op, resource) })
}

// deniedTopics authorizes op on n topics, given by name or id, and returns the errors of
// those that must not be served. That includes ids that could not be resolved.
func (c *conn) deniedTopics(ctx context.Context, r *request, op access.Operation, n int, topic func(i int) queentype.QueueRef) map[queentype.QueueRef]error {
	if c.srv.unrestricted(r.identity) {
		return nil
	}
	denied := map[queentype.QueueRef]error{}
	check := func(ref queentype.QueueRef, name string) {
		if err := r.require(op, access.Topic(name)); ref.Name == "" && errors.Is(err, errTopicDenied) {
			denied[ref] = errTopicDenied // the full message would reveal the name
		} else if err != nil {
			denied[ref] = err
		}
	}
	var unresolved []queentype.QueueRef
	for i := range n {
		ref := topic(i)
		if i > 0 && ref == topic(i-1) {
			continue
		}
		if name := c.srv.topicIDs.name(ref); name != "" {
			check(ref, name)
		} else {
			unresolved = append(unresolved, ref)
		}
	}
	if len(unresolved) == 0 {
		return denied
	}
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	found, err := c.srv.engine.Queues(ctx, unresolved)
	for i, ref := range unresolved {
		switch {
		case err != nil:
			denied[ref] = err
		case found[i].Err != nil:
			denied[ref] = found[i].Err
		default:
			c.srv.topicIDs.add(ref.TopicID, found[i].Queue.Name)
			check(ref, found[i].Queue.Name)
		}
	}
	return denied
}

// topicIDCache maps topic ids to the names that ACLs use. An id never changes its name, so
// entries need no invalidation.
type topicIDCache struct {
	mu    sync.RWMutex
	names map[uuid.UUID]string
}

// topicIDsMax is the size at which the cache starts over.
const topicIDsMax = 200_000

// name returns the name of a topic, or "" for an id that is not cached.
func (t *topicIDCache) name(ref queentype.QueueRef) string {
	if ref.Name != "" {
		return ref.Name
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.names[ref.TopicID]
}

func (t *topicIDCache) add(id uuid.UUID, name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.names == nil || len(t.names) >= topicIDsMax {
		t.names = map[uuid.UUID]string{}
	}
	t.names[id] = name
}

// The operations of each resource type, as bit sets indexed by Kafka's ACL operation codes.
const (
	operationsOmitted int32 = math.MinInt32
	topicOperations   int32 = 1<<3 | 1<<4 | 1<<5 | 1<<6 | 1<<7 | 1<<8 | 1<<10 | 1<<11
	clusterOperations int32 = 1<<5 | 1<<7 | 1<<8 | 1<<9 | 1<<10 | 1<<11 | 1<<12
)

// operations returns the subset of all that the client may perform on a resource. It is
// empty unless the client may describe the resource.
func (r *request) operations(requested bool, all int32, resource access.Resource) (allowed int32) {
	if !requested {
		return operationsOmitted
	}
	if !r.checker.Allowed(access.Describe, resource) {
		return 0
	}
	for op := access.Read; all>>op != 0; op++ {
		if all&(1<<op) != 0 && r.checker.Allowed(op, resource) {
			allowed |= 1 << op
		}
	}
	return allowed
}
