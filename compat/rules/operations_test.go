//go:build long

package rules

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const defaultGroup = "__QUEUE_MODE__"

func createTopic(topic string, partitions int) operation {
	return operation{
		kafka: func(ctx context.Context, c *kadm.Client) error {
			_, err := c.CreateTopic(ctx, int32(partitions), -1, nil, topic)
			return err
		},
		http:    fmt.Sprintf(`POST resources/queues/%s {"partitions":%d}`, topic, partitions),
		console: []string{"POST /topics/new", "topic", topic, "partitions", fmt.Sprint(partitions)},
		cli:     []string{"topic", "create", topic, "-p", fmt.Sprint(partitions)},
	}
}

func growTopic(topic string, total int) operation {
	return operation{
		kafka: func(ctx context.Context, c *kadm.Client) error {
			results, err := c.UpdatePartitions(ctx, total, topic)
			return cmp.Or(err, results.Error())
		},
		http:    fmt.Sprintf(`POST resources/queues/%s/partitions {"total":%d}`, topic, total),
		console: []string{"POST /topic/partitions", "topic", topic, "partitions", fmt.Sprint(total), "confirm", "yes"},
		cli:     []string{"topic", "add-partitions", topic, "--total", fmt.Sprint(total)},
	}
}

func setConfig(topic, name, value string) operation {
	return operation{
		kafka: func(ctx context.Context, c *kadm.Client) error {
			results, err := c.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
			if err != nil {
				return err
			}
			return results[0].Err
		},
		http:    fmt.Sprintf(`POST resources/queues/%s/configs {"configs":{%q:%q}}`, topic, name, value),
		console: []string{"POST /topic/settings", "topic", topic, name, value, "confirm", "yes"},
		cli:     []string{"topic", "alter-config", topic, "--set", name + "=" + value},
	}
}

func deleteTopic(topic string) operation {
	return operation{
		kafka: func(ctx context.Context, c *kadm.Client) error {
			_, err := c.DeleteTopic(ctx, topic)
			return err
		},
		http:    "DELETE resources/queues/" + topic,
		console: []string{"POST /topic/delete", "topic", topic, "confirm", topic},
		cli:     []string{"topic", "delete", topic, "--yes"},
	}
}

// purge deletes all messages of a topic with one partition.
func purge(topic string) operation {
	return operation{
		kafka: func(ctx context.Context, c *kadm.Client) error {
			results, err := c.DeleteRecords(ctx, kadm.OffsetsList{{Topic: topic, At: -1}}.Offsets())
			return cmp.Or(err, results.Error())
		},
		http:    "POST resources/queues/" + topic + "/purge",
		console: []string{"POST /topic/purge-messages", "topic", topic, "confirm", topic},
		cli:     []string{"topic", "purge", topic, "--yes"},
	}
}

func deleteGroup(group string) operation {
	op := operation{
		http:    "DELETE consumer-groups/" + group,
		console: []string{"POST /group/delete", "group", group, "confirm", group},
		cli:     []string{"group", "delete", group, "--yes"},
	}
	if group != defaultGroup {
		op.kafka = func(ctx context.Context, c *kadm.Client) error {
			_, err := c.DeleteGroup(ctx, group)
			return err
		}
	}
	return op
}

func forceDeleteGroup(group string) operation {
	op := deleteGroup(group)
	return operation{http: op.http + "?force=true", console: append(op.console, "force", "on"), cli: append(op.cli, "--force")}
}

func deleteOffsets(group, topic string) operation {
	return operation{
		kafka: func(ctx context.Context, c *kadm.Client) error {
			results, err := c.DeleteOffsets(ctx, group, kadm.TopicsSet{topic: {0: {}}})
			return cmp.Or(err, results.Error())
		},
		http:    "DELETE consumer-groups/" + group + "/queues/" + topic,
		console: []string{"POST /group/delete-in-topic", "group", group, "topic", topic, "confirm", "yes"},
		cli:     []string{"group", "delete", group, "--queue", topic, "--yes"},
	}
}

func seek(group, topic string, offset int64) operation {
	op := operation{
		http:    fmt.Sprintf(`POST consumer-groups/%s/queues/%s/seek {"partition":"0","offset":%d}`, group, topic, offset),
		console: []string{"POST /group/reset", "group", group, "topic", topic, "to", "offset", "at", fmt.Sprint(offset), "confirm", "yes"},
		cli:     []string{"group", "seek", group, topic, "-p", "0", "--to-offset", fmt.Sprint(offset)},
	}
	if group != defaultGroup {
		op.kafka = func(ctx context.Context, c *kadm.Client) error {
			return c.CommitAllOffsets(ctx, group, kadm.OffsetsList{{Topic: topic, At: offset, LeaderEpoch: -1}}.Offsets())
		}
	}
	return op
}

// pop names no group if group is empty.
func pop(topic, group string, unordered bool) operation {
	op := operation{http: "POST pop/queue/" + topic + "?batch=1&autoAck=true", cli: []string{"pop", topic, "-n", "1", "--auto-ack"}}
	if group != "" {
		op.http, op.cli = op.http+"&consumerGroup="+group, append(op.cli, "--group", group)
	}
	if unordered {
		op.http, op.cli = op.http+"&ordered=false", append(op.cli, "--unordered")
	}
	return op
}

func browse(topic string) operation {
	return operation{http: "GET messages?queue=" + topic, console: []string{"GET /topic", "topic", topic}, cli: []string{"queue", "browse", topic}}
}

func listDeadLetters(topic string) operation {
	return operation{http: "GET dlq?queue=" + topic, console: []string{"GET /topic/dead-letters", "topic", topic}, cli: []string{"dlq", "list", topic}}
}

func replayDeadLetters(topic string) operation {
	return operation{
		http:    fmt.Sprintf(`POST dlq/replay {"queue":%q}`, topic),
		console: []string{"POST /topic/replay", "topic", topic, "all", "on", "confirm", "yes"},
		cli:     []string{"dlq", "replay", topic},
	}
}

func purgeDeadLetters(topic string) operation {
	return operation{
		http:    "DELETE dlq?queue=" + topic,
		console: []string{"POST /topic/purge", "topic", topic, "all", "on", "confirm", "yes"},
		cli:     []string{"dlq", "purge", topic, "--yes"},
	}
}

func createUser(name string) operation {
	return operation{
		kafka: func(ctx context.Context, c *kadm.Client) error {
			results, err := c.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
			return cmp.Or(err, results.Error())
		},
		http:    fmt.Sprintf(`POST users {"name":%q,"password":%q}`, name, password),
		console: []string{"POST /users", "name", name},
		cli:     []string{"user", "add", name},
	}
}

func removeUser(name string) operation {
	return operation{http: "DELETE users/" + name, console: []string{"POST /users/delete", "user", name, "confirm", "yes"}, cli: []string{"user", "remove", name}}
}

// denyRead creates, and removeDeny removes, an ACL that denies Read on a literal topic name.
func denyRead(principal, topic string) operation {
	return operation{
		kafka: func(ctx context.Context, c *kadm.Client) error {
			results, err := c.CreateACLs(ctx, denial(principal, topic))
			if err != nil {
				return err
			}
			return results[0].Err
		},
		http: fmt.Sprintf(`POST acls {"acls":[{"permission":"deny","principal":%q,"operation":"read","resourceType":"topic","resourceName":%q}]}`, principal, topic),
		console: []string{
			"POST /acls", "permission", "deny", "principal", principal, "operation", "read",
			"kind", "topic", "pattern", "literal", "name", topic, "host", "*", "confirm", "yes",
		},
		cli: []string{"acl", "deny", fmt.Sprintf("%q", principal), "read", fmt.Sprintf("topic:%q", topic)},
	}
}

func removeDeny(principal, topic string) operation {
	op := denyRead(principal, topic)
	op.kafka = func(ctx context.Context, c *kadm.Client) error {
		results, err := c.DeleteACLs(ctx, denial(principal, topic))
		if err != nil {
			return err
		}
		return results[0].Err
	}
	op.http = strings.Replace(op.http, "acls", "acls/delete", 1)
	op.console[0] = "POST /acls/delete"
	op.cli = append([]string{"acl", "remove", "--deny"}, op.cli[2:]...)
	return op
}

func denial(principal, topic string) *kadm.ACLBuilder {
	return kadm.NewACLs().Deny(principal).DenyHosts("*").Topics(topic).Operations(kmsg.ACLOperationRead).ResourcePatternType(kadm.ACLPatternLiteral)
}

func listACLs(topic string) operation {
	return operation{
		http:    "GET acls?resourceType=topic&resourceName=" + topic,
		console: []string{"GET /acls", "q", topic},
		cli:     []string{"acl", "list", "--resource", fmt.Sprintf("%q", topic), "-o", "table"},
	}
}

// grant takes an operation or a preset.
func grant(user, what, topic string) operation {
	return operation{
		console: []string{"POST /acls", "permission", "allow", "principal", user, "operation", what, "kind", "topic", "pattern", "literal", "name", topic},
		cli:     []string{"acl", "allow", user, what, topic},
	}
}

func scheduleTimer(topic, key string) operation {
	return operation{
		http: fmt.Sprintf(`POST timers [{"op":"schedule","queue":%q,"timerKey":%q,"data":1,"key":"record-key","delayMs":"1d"}]`, topic, key),
		cli:  []string{"timer", "schedule", topic, key, "1", "--key", "record-key", "--in", "1d"},
	}
}

func repeatTimer(topic, key string) operation {
	return operation{
		http: fmt.Sprintf(`POST timers [{"op":"schedule","queue":%q,"timerKey":%q,"data":1,"every":"1s"}]`, topic, key),
		cli:  []string{"timer", "schedule", topic, key, "1", "--every", "1s"},
	}
}

func listTimerQueues(search string) operation {
	return operation{http: "GET timers?search=" + search, console: []string{"GET /timers"}, cli: []string{"timer", "list"}}
}

func listTimers(topic string) operation {
	return operation{http: "GET timers/" + topic, console: []string{"GET /topic/timers", "topic", topic}, cli: []string{"timer", "list", topic}}
}

func showTimer(topic, key string) operation {
	return operation{
		http: "GET timers/" + topic + "/" + key, console: []string{"GET /topic/timer", "topic", topic, "timer", key}, cli: []string{"timer", "show", topic, key},
	}
}

func cancelTimer(topic, key string) operation {
	return operation{
		http:    "DELETE timers/" + topic + "/" + key,
		console: []string{"POST /topic/cancel-timer", "topic", topic, "timer", key, "confirm", "yes"},
		cli:     []string{"timer", "cancel", topic, key},
	}
}

func listRetryingJobs(group, topic string) operation {
	return operation{
		http:    "GET jobs/" + topic + "?state=retrying&consumerGroup=" + group,
		console: []string{"GET /topic/jobs", "topic", topic, "group", group},
		cli:     []string{"job", "list", topic, "--state", "retrying", "--group", group},
	}
}

func showJob(group, topic, id string) operation {
	return operation{
		http:    "GET jobs/" + topic + "/" + id + "?consumerGroup=" + group,
		console: []string{"GET /topic/job", "topic", topic, "group", group, "id", id},
		cli:     []string{"job", "get", topic, id, "--group", group},
	}
}

// changeJob takes the verb retry or cancel.
func changeJob(verb, group, topic, id string) operation {
	return operation{
		http:    "POST jobs/" + topic + "/" + id + "/" + verb + "?consumerGroup=" + group,
		console: []string{"POST /topic/" + verb + "-job", "topic", topic, "group", group, "id", id, "confirm", "yes"},
		cli:     []string{"job", verb, topic, id, "--group", group},
	}
}

// changeAllJobs takes the verb retry or cancel, and a text of the jobs' error.
func changeAllJobs(verb, group, topic, text string) operation {
	op := operation{
		http:    fmt.Sprintf(`POST consumer-groups/%s/queues/%s/%s-jobs {"error":%q}`, group, topic, verb, text),
		console: []string{"POST /topic/" + verb + "-jobs", "topic", topic, "group", group, "state", "retrying", "error", text, "confirm", "yes"},
		cli:     []string{"job", verb, topic, "--all", "--group", group, "--error", text},
	}
	if verb == "cancel" {
		op.cli = append(op.cli, "--yes")
	}
	return op
}

// changeGroup takes the verb pause or resume.
func changeGroup(verb, group, topic string) operation {
	return operation{
		http:    "POST consumer-groups/" + group + "/queues/" + topic + "/" + verb,
		console: []string{"POST /group/" + verb, "group", group, "topic", topic},
		cli:     []string{"group", verb, group, topic},
	}
}
