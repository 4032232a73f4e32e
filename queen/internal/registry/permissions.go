package registry

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"queenmq/queen/access"
)

// Caller runs the operations of one request on behalf of a client. The subjects that it is given have passed SubjectName.
type Caller struct {
	*Service
	client *access.Identity
	check  *access.Checker // nil allows everything

	producer Producer
}

// As returns the Caller for a request that lasts as long as ctx. A nil client is the broker itself, which may do everything.
func (s *Service) As(ctx context.Context, client *access.Identity) Caller {
	if client == nil {
		return Caller{Service: s}
	}
	return Caller{Service: s, client: client, check: s.access.Checker(ctx, client)}
}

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

// mayRead opens a shared subject to the clients of all topics, because a consumer cannot know in
// advance which types and imports its records will need.
func (c Caller) mayRead(subject string) bool {
	topic, shared := TopicOf(subject)
	onAnyTopic := func(op access.Operation) bool { return c.check.AllowedAny(op, access.KindTopic) }
	return c.check.Allowed(access.Describe, access.Topic(topic)) ||
		shared && !c.check.Denied(access.Describe, access.Topic(topic)) && (onAnyTopic(access.Read) || onAnyTopic(access.Write) || onAnyTopic(access.Describe))
}

// onlyProduces reports whether the client may register in a subject, but not configure it.
func (c Caller) onlyProduces(subject string) bool {
	topic, _ := TopicOf(subject)
	return subject != Global && c.check.Allowed(access.Write, access.Topic(topic)) && !c.check.Allowed(access.AlterConfigs, access.Topic(topic))
}

func (c Caller) requireRead(subject string) error {
	if subject == Global || c.mayRead(subject) {
		return nil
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
		return fmt.Errorf("%w, whose ACLs apply to the subject of that name; grant it, or register the schema first with queen schema register", err)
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
