package console

import (
	"fmt"

	"queenmq/queen"
)

// seekTarget reads the reset form, and describes the target in words.
func seekTarget(r *request) (queen.SeekTo, string, error) {
	switch r.Get("to") {
	case "oldest":
		return queen.SeekTo{Start: true}, "the oldest message", nil
	case "end":
		return queen.SeekTo{End: true}, "the end of the log", nil
	case "offset":
		offset, err := r.offsetParam("at")
		return queen.SeekTo{Offset: &offset}, fmt.Sprint("offset ", offset), err
	case "time":
		at, err := r.timeParam("at")
		if err == nil { // fixes a relative time, so that the user gets the one confirmed
			r.Set("at", at.UTC().Format("2006-01-02T15:04:05.999Z"))
		}
		return queen.SeekTo{Time: at}, formatTime(at) + " UTC", err
	}
	return queen.SeekTo{}, "", badInput("the target must be oldest, end, offset or time")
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
	if ok, err := r.confirmed(confirmation{
		Title: "Reset the offsets of " + groupName(group) + "?", Button: "Reset offsets", Back: back,
		Text: "The group will skip earlier messages and receive all later ones, even if it has processed them. " +
			"Leases of HTTP consumers end. Kafka consumers rejoin the group and continue at its committed offsets.",
		Details: []string{scope + " of " + topic + " → " + target},
	}); !ok {
		return err
	}
	moved, err := r.caller.Seek(r.ctx, group, topic, partition, to)
	if err != nil {
		return err
	}
	return r.done(back, "Reset %s to %s.", plural(len(moved), "partition"), target)
}

func (c *Console) deleteGroup(r *request) error {
	group, err := r.group()
	if err != nil {
		return err
	}
	name := groupName(group)
	question := confirmation{
		Title: "Delete the offsets of " + name + "?", Button: "Delete offsets", Back: link("/group", "group", name),
		Text: "The group loses its position in every topic, and its consumers start as a new group. This cannot be undone.",
	}
	if group == "" {
		question.Details, question.Typed = []string{"This affects the consumers without a group of every topic that you may read."}, name
	}
	if r.Has("force") {
		question.Details = append(question.Details, "Running consumers lose their partitions and leases, and may skip or repeat messages.")
	}
	if ok, err := r.confirmed(question); !ok {
		return err
	}
	if err := r.caller.DeleteGroup(r.ctx, queen.GroupDeletion{Group: group, Force: r.Has("force")}); err != nil {
		return err
	}
	return r.done(link("/groups"), "Deleted the offsets of %s.", name)
}
