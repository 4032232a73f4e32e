package kafkawire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/topicconfig"
	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// groupSettings returns a group's settings, with this server's defaults for the timeouts of
// members.
func (s *Server) groupSettings(ctx context.Context, group string) (queentype.GroupSettings, error) {
	settings, err := s.engine.GroupSettings(ctx, group)
	s.completeTimeouts(&settings.ConsumerSession, &settings.ConsumerHeartbeat)
	s.completeTimeouts(&settings.ShareSession, &settings.ShareHeartbeat)
	return settings, err
}

func (s *Server) completeTimeouts(session, heartbeat *time.Duration) {
	*session, *heartbeat = cmp.Or(*session, s.cfg.Groups.ConsumerSession), cmp.Or(*heartbeat, s.cfg.Groups.ConsumerHeartbeat)
	if *heartbeat >= *session { // one is the group's, the other this server's
		*heartbeat = *session / 3
	}
}

// GroupTimeouts returns the timeouts of the members of KIP-848 and share groups without configs.
func (s *Server) GroupTimeouts() (session, heartbeat time.Duration) {
	return s.cfg.Groups.ConsumerSession, s.cfg.Groups.ConsumerHeartbeat
}

// adminGroupName converts the group id of a config resource.
func adminGroupName(id string) (string, error) {
	name, err := admin.GroupName(id)
	if err != nil {
		return "", fmt.Errorf("%w: the group id must be 1 to %d bytes of UTF-8", queentype.ErrInvalidRequest, coordinator.IDLengthMax)
	}
	return name, nil
}

// describeGroupConfigs returns every config of a group, which need not exist.
func describeGroupConfigs(ctx context.Context, caller admin.Caller, id string) (entries []topicconfig.Entry, _ error) {
	group, err := adminGroupName(id)
	if err != nil {
		return nil, err
	}
	configs, err := caller.GroupConfigs(ctx, group)
	if err != nil {
		return nil, denial(access.KindGroup, err)
	}
	for _, c := range configs {
		e := topicconfig.Entry{Name: c.Key.Name, Value: &c.Value, Documentation: &c.Key.Doc}
		e.ConfigType, err = kmsg.ParseConfigType(c.Key.Type)
		if err != nil {
			return nil, err
		}
		switch {
		case c.Overridden:
			e.Source = kmsg.ConfigSourceGroupConfig
			e.ConfigSynonyms = []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{{Name: e.Name, Value: e.Value, Source: e.Source}}
		case c.Value != c.Key.Default:
			e.Source = kmsg.ConfigSourceStaticBrokerConfig
		default:
			e.Source, e.IsDefault = kmsg.ConfigSourceDefaultConfig, true
		}
		entries = append(entries, e)
	}
	return entries, nil
}

func alterGroupConfigs(ctx context.Context, caller admin.Caller, id string, u configUpdate) error {
	group, err := adminGroupName(id)
	if err != nil {
		return err
	}
	// As in Kafka, a denial takes precedence over a malformed change.
	if err := caller.Require(admin.AlterGroupConfigs, "", group); err != nil {
		return denial(access.KindGroup, err)
	}
	change, err := groupConfigChange(u)
	if err != nil {
		return err
	}
	err = caller.AlterGroupConfigs(ctx, group, change)
	if errors.Is(err, queentype.ErrGroupType) { // its usual code would claim that the group does not exist
		return fmt.Errorf("%w: %s", queentype.ErrInvalidConfig, err.Error())
	}
	return denial(access.KindGroup, err)
}

// groupConfigChange converts an update of group configs or of their bounds.
func groupConfigChange(u configUpdate) (queentype.GroupConfigChange, error) {
	if err := topicconfig.CheckChanges(u.changes); err != nil {
		return queentype.GroupConfigChange{}, err
	}
	change := queentype.GroupConfigChange{Set: map[string]string{}, Replace: u.replace, ValidateOnly: u.validateOnly}
	for _, c := range u.changes {
		switch c.Op {
		case kmsg.IncrementalAlterConfigOpSet:
			change.Set[c.Name] = *c.Value
		case kmsg.IncrementalAlterConfigOpDelete:
			change.Delete = append(change.Delete, c.Name)
		case kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract:
			return change, fmt.Errorf("%w: cannot %s to %.100s, because it is not a list", queentype.ErrInvalidConfig, c.Op, c.Name)
		default:
			return change, fmt.Errorf("%w: unknown operation %d for %.100s", queentype.ErrInvalidRequest, c.Op, c.Name)
		}
	}
	return change, nil
}

// These broker configs bound the session timeout of classic members.
const (
	sessionMinConfig = "group.min.session.timeout.ms"
	sessionMaxConfig = "group.max.session.timeout.ms"
)

// sessionBoundDefaults returns the values that apply unless the cluster sets others, by broker config.
func (c GroupConfig) sessionBoundDefaults() map[string]string {
	return map[string]string{
		sessionMinConfig: strconv.FormatInt(c.SessionMin.Milliseconds(), 10),
		sessionMaxConfig: strconv.FormatInt(c.SessionMax.Milliseconds(), 10),
	}
}

// checkSessionTimeout returns the error code for a classic member's session timeout. A JoinGroup
// response has no message, so the remedy goes to the log.
func (c *conn) checkSessionTimeout(ctx context.Context, group string, session time.Duration) int16 {
	low, high, err := c.srv.engine.ClassicSessionBounds(ctx)
	low, high = cmp.Or(low, c.srv.cfg.Groups.SessionMin), cmp.Or(high, c.srv.cfg.Groups.SessionMax)
	if low <= session && session <= high {
		return errcode.None
	}
	if err != nil { // the range may have been widened, and clients do not retry a refusal
		return errcode.CoordinatorLoading
	}
	fix := fmt.Sprintf("set the client's session.timeout.ms between %d and %d", low.Milliseconds(), high.Milliseconds())
	if session > 0 {
		bound := sessionMinConfig
		if session > high {
			bound = sessionMaxConfig
		}
		fix += fmt.Sprintf(", or run kafka-configs.sh --alter --entity-type brokers --entity-default --add-config %s=%d", bound, session.Milliseconds())
	}
	c.srv.clientWarnings.log(c.log, "refused a group member whose session timeout is out of range", "group", group, "session", session, "fix", fix)
	return errcode.InvalidSessionTimeout
}
