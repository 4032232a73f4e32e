package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// ErrSinkConflict means that no group can be chosen for a sink without writing records twice or leaving some out.
var ErrSinkConflict = errors.New("cannot choose the sink's group")

// Sinks name their groups as users do: the default group has its name, and an empty name means that the sink has no group yet.

// sinkGroup checks that the caller may pop from a topic with a group, and returns the group's stored name.
func (c Caller) sinkGroup(topic, name string) (string, error) {
	if err := cmp.Or(queentype.ValidateName("topic", topic), c.Require(ReadQueue, topic, "")); err != nil || name == "" {
		return "", err
	}
	if name == queentype.DefaultGroupName {
		name = ""
	}
	stored, err := queentype.StoredHTTPGroup(name)
	if err != nil {
		return "", err
	}
	return stored, c.Require(Consume, topic, name)
}

// StartSink returns the group with which a sink must write a topic to a table or function, and records it. It takes the topic,
// the optional group and the target from s. If the caller may not use the right group, it is refused, and gets no other.
func (c Caller) StartSink(ctx context.Context, s store.SinkStart) (group string, err error) {
	s.Group, err = c.sinkGroup(s.Topic, s.Group)
	if err := cmp.Or(err, checkSinkTarget(&s)); err != nil {
		return "", err
	}
	s.Default = "sink." + s.Name
	s.Fallback = s.Topic + "." + s.Default
	s.Allowed = slices.DeleteFunc([]string{s.Default, s.Fallback}, func(group string) bool {
		return queentype.ValidateName("group", group) != nil || !c.Can(Consume, s.Topic, group)
	})
	if s.Group != "" {
		s.Allowed = []string{s.Group}
	}
	for {
		started, err := c.engine.StartSink(ctx, &s)
		if err != nil {
			return "", err
		}
		group = queentype.SinkGroupName(started.Groups[0])
		if started.Verdict == store.SinkChosen {
			return group, nil
		}
		if started.Verdict != store.SinkUnchecked {
			return "", c.sinkConflict(&s, started)
		}
		_, err = c.sinkGroup(s.Topic, group)
		if errors.Is(err, queentype.ErrInvalidGroup) {
			return "", fmt.Errorf("%w; the default is derived from %q, so pass --group", err, s.Name)
		}
		if err != nil {
			return "", err
		}
		s.Allowed = append(s.Allowed, started.Groups[0])
	}
}

func checkSinkTarget(s *store.SinkStart) error {
	switch {
	case s.Kind != "table" && s.Kind != "function":
		return invalid("the kind is %.40q, must be table or function", s.Kind)
	case s.OID == 0:
		return invalid("the oid is missing")
	case s.Name == "" || len(s.Name) > queentype.SinkNameBytesMax || !utf8.ValidString(s.Name) || strings.ContainsRune(s.Name, 0):
		return invalid("the name must be 1 to %d bytes of UTF-8, without NUL", queentype.SinkNameBytesMax)
	}
	return nil
}

// sinkConflict explains a refusal. It names only the groups that the caller may describe.
func (c Caller) sinkConflict(s *store.SinkStart, refusal store.SinkStarted) error {
	names := make([]string, len(refusal.Groups))
	for i, group := range refusal.Groups {
		names[i] = "a group that you may not describe"
		if c.Can(DescribeLag, s.Topic, queentype.DisplayGroup(group)) {
			names[i] = "group " + strconv.Quote(queentype.SinkGroupName(group))
		}
	}
	groups := strings.Join(names, " and ")
	switch refusal.Verdict {
	case store.SinkAmbiguous:
		return fmt.Errorf("%w: topic %q is written to %s by %s. Pass --group with the one that this sink should continue",
			ErrSinkConflict, s.Topic, s.Name, groups)
	case store.SinkMoved:
		return fmt.Errorf("%w: topic %q was written to %s by %s, which went on to another target. A new group would write those records again. "+
			"To start at the oldest record anyway, pass --group with a new name", ErrSinkConflict, s.Topic, s.Name, groups)
	default:
		return fmt.Errorf("%w: the default for %s is %s, which writes topic %q to a target with another name. "+
			"To start at the oldest record, pass --group with a new name", ErrSinkConflict, s.Name, groups, s.Topic)
	}
}

// ReportSink stores why a sink waits. It needs the permissions of the sink's pops, or without a group those for the topic.
func (c Caller) ReportSink(ctx context.Context, r store.SinkReport) (err error) {
	r.Group, err = c.sinkGroup(r.Topic, r.Group)
	if err != nil {
		return err
	}
	r.Waits = slices.Clone(r.Waits)
	for i := range r.Waits {
		w := &r.Waits[i]
		w.Reason = strings.ToValidUTF8(strings.ReplaceAll(w.Reason[:min(len(w.Reason), queentype.SinkReasonBytesMax)], "\x00", " "), "")
		switch {
		case w.Reason == "":
			return invalid("waits[%d] has no reason", i)
		case (w.Partition == nil) != (w.Offset == nil):
			return invalid("waits[%d] must have both a partition and an offset, or neither", i)
		case w.Partition != nil:
			if err := queentype.ValidateName("partition", *w.Partition); err != nil {
				return err
			}
		}
	}
	return c.engine.ReportSink(ctx, &r)
}

// SinkOrder returns what decides the order of a row's records. It needs the permissions of the sink's pops.
func (c Caller) SinkOrder(ctx context.Context, topic, group string, partition, offset int64) (store.SinkOrder, error) {
	stored, err := c.sinkGroup(topic, cmp.Or(group, queentype.DefaultGroupName))
	if err != nil {
		return store.SinkOrder{}, err
	}
	return c.engine.SinkOrder(ctx, topic, stored, partition, offset)
}

// WaitingSinks returns the waiting sinks whose lag the caller may see, of a topic or for "" of all topics. A reason may quote
// a record, so it is empty unless the caller may read the topic.
func (c Caller) WaitingSinks(ctx context.Context, topic string) (visible []store.WaitingSink) {
	for _, s := range c.engine.WaitingSinks(ctx, topic) {
		if !c.Can(DescribeQueue, s.Topic, "") || s.Group != "" && !c.Can(DescribeLag, s.Topic, queentype.DisplayGroup(s.Group)) {
			continue
		}
		if !c.Can(ReadQueue, s.Topic, "") {
			s.Longest.Reason = ""
		}
		visible = append(visible, s)
	}
	return visible
}
