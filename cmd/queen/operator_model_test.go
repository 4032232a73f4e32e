//go:build long

package main

import (
	"maps"
	"slices"
	"strings"
)

// This file states the manual's rules for an operator's commands. It uses no code of the product.

const defaultGroup = "__QUEUE_MODE__"

// settings holds queue options by name, as the CLI takes them. A list is "[]", or sorted names with commas.
type settings map[string]string

var (
	plainSettings = settings{
		"order": "partition", "deleteCompleted": "false", "workerGroups": "[]", "retentionGroups": "[]", "retryLimit": "8", "maxLeased": "0",
		"onLastFailure": "deadLetter", "retentionBytes": "-1",
	}
	jobSettings = settings{"order": "none", "deleteCompleted": "true", "retryLimit": "24"}
	strictness  = map[string]int{"none": 0, "key": 1, "partition": 2}
)

type modelMessage struct {
	id, key   string
	partition int32
	anonymous bool // it has no id by which a command could name it
	purged    bool
	deletable bool // at some time, every group that the queue waited for had finished it
}

type modelGroup struct {
	kafka    bool
	order    string // empty until its first pop
	ownOrder bool
	finished map[string]bool // by id
	optional map[string]bool // the messages that were deletable when it began
}

type modelQueue struct {
	exists, topic bool
	configured    bool
	holdChosen    bool
	options       settings
	declared      settings // with the key "preset"
	messages      []*modelMessage
	groups        map[string]*modelGroup
}

func (q *modelQueue) list(option string) []string {
	if q.options[option] == "[]" {
		return nil
	}
	return strings.Split(q.options[option], ",")
}

// join adds a group. It must get every stored message that the queue may not have deleted yet, and every later one.
func (q *modelQueue) join(name string, kafka bool) *modelGroup {
	if q.groups[name] == nil {
		g := &modelGroup{kafka: kafka, finished: map[string]bool{}, optional: map[string]bool{}}
		for _, m := range q.messages {
			g.optional[m.id] = m.deletable
		}
		q.groups[name] = g
	}
	return q.groups[name]
}

// owed returns the messages that a group must still get.
func (q *modelQueue) owed(g *modelGroup) []*modelMessage {
	return slices.DeleteFunc(slices.Clone(q.messages), func(m *modelMessage) bool { return m.purged || g.finished[m.id] || g.optional[m.id] })
}

// finishedByAll reports whether the queue deletes completed messages, and has no group to wait for.
func (q *modelQueue) finishedByAll(m *modelMessage) bool {
	if q.options["deleteCompleted"] == "false" && q.list("retentionGroups") == nil {
		return false
	}
	workers := q.list("workerGroups")
	if workers == nil {
		workers = []string{defaultGroup}
	}
	awaited := slices.Concat(workers, q.list("retentionGroups"), slices.Collect(maps.Keys(q.groups)))
	return !slices.ContainsFunc(awaited, func(name string) bool { return q.groups[name] == nil || !q.groups[name].finished[m.id] })
}

func (q *modelQueue) markDeletable() {
	for _, m := range q.messages {
		m.deletable = m.deletable || q.finishedByAll(m)
	}
}

// follows reports whether a group must have the order of its queue, if that is order.
func (g *modelGroup) follows(order string) bool {
	return !g.kafka && g.order != "" && (!g.ownOrder || strictness[g.order] <= strictness[order])
}

// blocksOrder reports whether a change must fail, because a group would not have its order.
func (q *modelQueue) blocksOrder(change settings) bool {
	order := change["order"]
	for _, g := range q.groups {
		changes := order != "" && order != q.options["order"]
		if g.follows(order) && (changes && g.order != order || order == "key" && g.order == "none") {
			return true
		}
	}
	return false
}

func (q *modelQueue) apply(change settings) {
	maps.Copy(q.options, change)
	if q.options["retentionBytes"] == "0" {
		q.options["retentionBytes"] = "-1"
	}
	q.holdChosen = q.holdChosen || change["onLastFailure"] != ""
	if !q.holdChosen {
		q.options["onLastFailure"] = map[bool]string{true: "hold", false: "deadLetter"}[q.options["order"] == "key"]
	}
	q.exists, q.configured = true, q.configured || len(change) > 0
}

// set reports whether a change succeeds, and then applies it.
func (q *modelQueue) set(change settings) bool {
	if q.blocksOrder(change) {
		return false
	}
	q.apply(change)
	return true
}

// withPreset adds the jobs preset to a change. It keeps an order by key, and the history that Kafka clients expect.
func (q *modelQueue) withPreset(named settings) settings {
	change := maps.Clone(jobSettings)
	if q.options["order"] == "key" {
		change["order"] = "key"
	}
	if q.topic || q.groups["stream"] != nil {
		delete(change, "deleteCompleted")
	}
	maps.Copy(change, named)
	return change
}

// convert applies a change, and gives the groups the queue's order: those that follow it, or else the named one.
func (q *modelQueue) convert(change settings, named string) {
	q.apply(change)
	for name, g := range q.groups {
		order := q.options["order"]
		if g.order != "" && g.order != order && (name == named || named == "" && g.follows(order)) {
			g.order, g.ownOrder = order, false
		}
	}
}

// declare reports whether the declaration of a job queue succeeds, and then applies it.
func (q *modelQueue) declare(named settings) bool {
	change := q.withPreset(named)
	if q.configured {
		if q.declared["preset"] == "" && change["order"] != q.options["order"] {
			return false
		}
		change = maps.Clone(named)
		maps.DeleteFunc(change, func(name, value string) bool { return q.declared[name] == value })
		if change["order"] == q.options["order"] {
			delete(change, "order")
		}
	}
	accepted := q.set(change)
	if accepted {
		maps.Copy(q.declared, named)
		q.declared["preset"] = "jobs"
	}
	return accepted
}
