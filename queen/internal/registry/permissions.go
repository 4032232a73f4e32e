package registry

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"queenmq/queen/access"
	"queenmq/store"
)

// Caller runs the operations of one request on behalf of a client. The subjects that it is given have passed SubjectName.
type Caller struct {
	*Service
	client *access.Identity
	check  *access.Checker // nil allows everything

	producer   Producer
	admitLarge func(size int) error // may be nil; see OnLargeSchema
}

// As returns the Caller for a request that lasts as long as ctx. A nil client is the broker itself, which may do everything.
func (s *Service) As(ctx context.Context, client *access.Identity) Caller {
	if client == nil {
		return Caller{Service: s}
	}
	return Caller{Service: s, client: client, check: s.access.Checker(ctx, client)}
}

// asBroker returns the Caller for a part of the request that needs no permission.
func (c Caller) asBroker() Caller { return Caller{Service: c.Service, admitLarge: c.admitLarge} }

// TopicOf returns the topic whose ACLs apply to a subject: TOPIC-key, TOPIC-value or TOPIC-RECORD. A record's name has
// no hyphen. A shared subject, such as a record's name or an imported file, takes the ACLs for its own name.
//
// Only the name decides, so a subject is protected before its topic exists, and after it is deleted.
func TopicOf(subject string) (topic string, shared bool) {
	hyphen := strings.LastIndexByte(subject, '-')
	suffix := subject[hyphen+1:]
	isFile := strings.Contains(subject, "/") || slices.Contains([]string{".proto", ".json", ".avsc"}, path.Ext(suffix))
	if hyphen <= 0 || isFile && suffix != "key" && suffix != "value" {
		return subject, true
	}
	return subject[:hyphen], false
}

// readable removes the entries whose subjects the client may not read. Reading needs Describe on the subject's topic. A shared
// subject is also open to the readers of a subject that refers to it, unless an ACL denies that. A new reference needs the
// permission to read its subject, so a producer cannot open one in this way.
func (c Caller) readable(ctx context.Context, entries []Entry) ([]Entry, error) {
	open := map[string]bool{}
	var undecided []string
	for _, e := range entries {
		if _, seen := open[e.Subject]; seen {
			continue
		}
		open[e.Subject] = c.mayDescribe(e.Subject)
		if topic, shared := TopicOf(e.Subject); !open[e.Subject] && shared && !c.check.Denied(access.Describe, access.Topic(topic)) {
			undecided = append(undecided, e.Subject)
		}
	}
	for subjects := range slices.Chunk(undecided, EntriesPerCall) {
		rows, err := read(ctx, c.Service, func() ([]store.SubjectUsers, error) { return c.db.SubjectUsers(ctx, subjects) })
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			open[row.Subject] = slices.ContainsFunc(row.Users, c.mayDescribe)
		}
	}
	return slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool { return !open[e.Subject] }), nil
}

func (c Caller) mayDescribe(subject string) bool {
	topic, _ := TopicOf(subject)
	return c.check.Allowed(access.Describe, access.Topic(topic))
}

func (c Caller) mayRead(ctx context.Context, subject string) (bool, error) {
	if c.mayDescribe(subject) {
		return true, nil
	}
	entries, err := c.readable(ctx, []Entry{{Subject: subject}})
	return len(entries) > 0, err
}

// onlyProduces reports whether the client may register in a subject, but not configure it.
func (c Caller) onlyProduces(subject string) bool {
	topic, _ := TopicOf(subject)
	return subject != Global && c.check.Allowed(access.Write, access.Topic(topic)) && !c.check.Allowed(access.AlterConfigs, access.Topic(topic))
}

func (c Caller) requireRead(ctx context.Context, subject string) error {
	if subject == Global {
		return nil
	}
	if allowed, err := c.mayRead(ctx, subject); allowed || err != nil {
		return err
	}
	return c.require(access.Describe, subject)
}

func (c Caller) require(op access.Operation, subject string) error {
	if subject == Global {
		return c.check.Require(op, access.Cluster())
	}
	topic, shared := TopicOf(subject)
	switch err := c.check.Require(op, access.Topic(topic)); {
	case err == nil:
		return nil
	case shared && op == access.Write:
		return fmt.Errorf("%w, whose ACLs apply to the subject of that name; grant it, or register a schema of your topic that refers to it with queen schema register", err)
	case shared:
		return fmt.Errorf("%w, whose ACLs apply to the subject of that name", err)
	default:
		return fmt.Errorf("%w, for the subject %q", err, subject)
	}
}

// logChange records a change with its author.
func (c Caller) logChange(message, subject string, details ...any) {
	if c.client != nil {
		details = append(details, "by", c.client.Principal())
	}
	c.log.With("subject", subject).Info(message, details...)
}
