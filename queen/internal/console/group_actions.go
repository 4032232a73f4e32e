package console

import (
	"fmt"
	"slices"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// seekTarget reads the reset form, and describes the target in words.
func seekTarget(r *request) (queentype.SeekTo, string, error) {
	switch r.Get("to") {
	case "oldest":
		return queentype.SeekTo{Start: true}, "the oldest message", nil
	case "end":
		return queentype.SeekTo{End: true}, "the end of the log", nil
	case "offset":
		offset, err := r.offsetParam("at")
		return queentype.SeekTo{Offset: &offset}, fmt.Sprint("offset ", offset), err
	case "time":
		at, err := r.timeParam("at")
		if err == nil { // fixes a relative time, so that the user gets the one confirmed
			r.Set("at", at.UTC().Format("2006-01-02T15:04:05.999Z"))
		}
		return queentype.SeekTo{Time: at}, formatTime(at) + " UTC", err
	}
	return queentype.SeekTo{}, "", badInput("the target must be oldest, end, offset or time")
}

func (c *Console) resetOffsets(r *request) error {
	group, err := r.group()
	if err != nil {
		return err
	}
	to, target, err := seekTarget(r)
	if err != nil {
		return err
	}
	topic, partition := r.Get("topic"), r.Get("partition")
	scope := "All partitions"
	if partition != "" {
		scope = "Partition " + partition
	}
	back := link("/group", "group", groupName(group), "topic", topic)
	question := confirmation{
		Title: "Reset the offsets of " + groupLabel(group) + "?", Button: "Reset offsets", Decline: "Keep offsets", Back: back,
		Text: "The group will skip earlier messages and receive all later ones, even if it has processed them. " +
			"Leases of HTTP consumers end. Kafka consumers rejoin the group and continue at its committed offsets.",
	}
	to.DryRun = !r.Has("confirm")
	sum, err := r.seek(group, topic, partition, to)
	if err != nil && sum.partitions > 0 && !to.DryRun {
		return partialError{fmt.Errorf("stopped after at least %s: %w", plural(sum.partitions, "partition"), err)}
	} else if err != nil {
		return err
	}
	question.Details = []string{scope + " of " + topic + " → " + target, sum.effects("This skips")}
	if ok, err := r.confirmed(question); !ok {
		return err
	}
	return r.done(back, "Reset %s to %s. %s", plural(sum.partitions, "partition"), target, sum.effects("That skipped"))
}

// seekSum sums up the results of a seek.
type seekSum struct{ partitions, skipped, gone int }

func (s *seekSum) add(moved []queentype.Sought) {
	s.partitions += len(moved)
	for _, p := range moved {
		s.skipped += int(p.Skipped)
		if p.Gone {
			s.gone++
		}
	}
}

// effects returns sentences on the messages that the group does not get. They begin with the given words.
func (s *seekSum) effects(skips string) string {
	text := skips + " " + plural(s.skipped, "unfinished message") + "."
	if s.gone > 0 {
		text += " In " + plural(s.gone, "partition") + ", the log no longer reaches back that far, so the deleted messages will not come again."
	}
	return text
}

// seek moves a group in one partition or in all.
func (r *request) seek(group, topic, partition string, to queentype.SeekTo) (sum seekSum, _ error) {
	ctx, cancel := r.stepContext()
	defer cancel()
	if partition != "" {
		one, err := r.caller.Seek(ctx, group, topic, partition, to)
		sum.add(one)
		return sum, err
	}
	for from := 0; ; {
		page, next, err := r.caller.SeekPage(ctx, group, topic, from, to)
		sum.add(page)
		if err != nil || next == 0 {
			return sum, err
		}
		from = next
	}
}

// groupTopicsShown limits the topics that the confirmation of a deletion names.
const groupTopicsShown = 10

// deleteGroup deletes a group from all its topics.
func (c *Console) deleteGroup(r *request) error {
	group, err := r.group()
	if err != nil {
		return err
	}
	name := groupName(group)
	question := confirmation{
		Title: "Delete the offsets of " + groupLabel(group) + " in all topics?", Button: "Delete in all topics", Decline: "Keep offsets",
		Back: link("/group", "group", name),
		Text: "The group loses its position in every topic. " + deletionEffect,
	}
	if group == "" {
		question.Text, question.Typed = "The default group loses its position in every topic that you may read. "+deletionEffect, name
	}
	question.Details, err = c.affectedTopics(r, group)
	if err != nil {
		return err
	}
	if ok, err := r.deleteOffsets(question, queentype.GroupDeletion{Group: group}); !ok {
		return err
	}
	return r.done(link("/groups"), "Deleted the offsets of %s.", groupLabel(group))
}

const deletionEffect = "Consumers start as a new group, so finished messages may be delivered again. This cannot be undone."

// affectedTopics lists the topics that the user may see, among those from which deleteGroup deletes a group.
func (c *Console) affectedTopics(r *request, group string) (lines []string, _ error) {
	topics, err := c.engine.QueuesOfGroup(r.ctx, group)
	if err != nil {
		return nil, err
	}
	topics = slices.DeleteFunc(topics, func(topic string) bool {
		return !r.caller.Can(admin.DescribeLag, topic, group) || group == "" && !r.caller.Can(admin.DeleteOffsets, topic, group)
	})
	for _, topic := range topics[:min(len(topics), groupTopicsShown)] {
		lines = append(lines, "Topic "+topic)
	}
	if more := len(topics) - groupTopicsShown; more > 0 {
		lines = append(lines, "And "+plural(more, "more topic"))
	}
	return lines, nil
}

func (c *Console) deleteGroupInTopic(r *request) error {
	group, err := r.group()
	if err != nil {
		return err
	}
	name, topic := groupName(group), r.Get("topic")
	if err := queentype.ValidateName("topic", topic); err != nil { // an empty name would select all topics
		return err
	}
	question := confirmation{
		Title: "Delete the offsets of " + groupLabel(group) + " in " + topic + "?", Button: "Delete offsets", Decline: "Keep offsets",
		Back: link("/group", "group", name, "topic", topic),
		Text: "The group loses its position in this topic only. " + deletionEffect,
	}
	if ok, err := r.deleteOffsets(question, queentype.GroupDeletion{Group: group, Queue: topic}); !ok {
		return err
	}
	return r.done(link("/groups"), "Deleted the offsets of %s in %s.", groupLabel(group), topic)
}

// deleteOffsets asks the question, and reports whether it has deleted the offsets.
func (r *request) deleteOffsets(question confirmation, d queentype.GroupDeletion) (bool, error) {
	d.Force = r.Has("force")
	if d.Force {
		question.Details = append(question.Details, "Running consumers lose their partitions and leases, and may skip or repeat messages.")
	}
	if ok, err := r.confirmed(question); !ok {
		return false, err
	}
	ctx, cancel := r.stepContext()
	defer cancel()
	err := r.caller.DeleteGroup(ctx, d)
	return err == nil, err
}
