// Package cli implements the commands that are clients of a running broker. Embed Commands
// in a kong grammar for the HTTP API commands, and add CompatCommand for the Kafka
// compatibility suite.
//
// Each HTTP command sends a request with package client, and prints the response as a table or
// as JSON. To add one, embed clientFlags in a struct whose Run method calls report, and list it
// in Commands.
package cli

// Commands lists the commands that use the HTTP API.
type Commands struct {
	Status statusCommand `cmd:"" help:"Show readiness, brokers and totals. Exits 4 if the broker is not ready."`

	Topic   topicCommands  `cmd:"" help:"Create, inspect, configure and delete topics. Topics and queues are the same objects."`
	Produce produceCommand `cmd:"" help:"Write lines of text to a topic."`
	Consume consumeCommand `cmd:"" help:"Print or follow a topic's messages, without committing offsets."`
	Sink    sinkCommand    `cmd:"" help:"Copy a topic into a PostgreSQL table, or pass it to a SQL function, exactly once."`

	Push  pushCommand   `cmd:"" help:"Push messages to a queue."`
	Pop   popCommand    `cmd:"" help:"Lease messages from a queue. Exits 3 if none are available."`
	Ack   ackCommand    `cmd:"" help:"Acknowledge, retry or dead-letter popped messages."`
	Work  workCommand   `cmd:"" help:"Run a program for each message of a queue, with the payload on its stdin. Its exit code decides the acknowledgment."`
	Job   jobCommands   `cmd:"" help:"Show, list, retry and cancel single jobs."`
	Find  findCommand   `cmd:"" help:"Show where a transaction ID is stored and until when it is deduplicated. Exits 3 if it is not found."`
	Queue queueCommands `cmd:"" help:"List, inspect, configure and delete queues."`
	Group groupCommands `cmd:"" help:"List, inspect, configure, pause, seek and delete consumer groups."`
	DLQ   dlqCommands   `cmd:"" name:"dlq" help:"List, replay and purge dead letters."`
	Timer timerCommands `cmd:"" help:"Schedule, list, show and cancel messages for later."`
	KV    kvCommands    `cmd:"" name:"kv" help:"Read and write the key-value store."`
	User  userCommands  `cmd:"" help:"Create, list, change and delete users."`
	ACL   aclCommands   `cmd:"" name:"acl" help:"Grant, deny, list and test permissions."`
	Quota quotaCommands `cmd:"" help:"List, set and remove the client quotas."`

	Schema schemaCommands `cmd:"" help:"List, show, register, check, delete and import the schemas of the built-in registry."`
	Mirror mirrorCommands `cmd:"" help:"Move topics and groups from a Kafka cluster to this one, with the same offsets."`
}
