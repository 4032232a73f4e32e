// Command queen runs the broker and its command-line tools. Start a broker with
// "queen serve", and list the other commands with "queen --help".
//
// This package only declares flags. Package queen/broker starts and stops the broker.
//
// The rest of the command line is in subpackages:
//
//	internal/cli       client commands (topic, produce, consume, sink, push, pop, ack, find, queue, group, dlq, timer, kv, user, acl, mirror, compat)
//	internal/mirror    the copy, the comparison and the promotion of queen mirror
//	internal/sink      copies a topic into a table for queen sink
//	internal/kafkaread   reads a Kafka cluster with raw requests
//	internal/kafkaprops  reads the client properties of Java and librdkafka
//	internal/benchcmd  queen bench, built on the load generators in package bench
//	internal/doctor    queen doctor and its checks
//	internal/backup    queen backup and queen restore
//	internal/storage   object store flags and queen storage
//	internal/database  database flags; embedded or external PostgreSQL; queen database-url
//	internal/command   parsing, the configuration file, usage errors and exit codes
//	internal/completion  shell completion
//	internal/msgfile   splits files and stdin into messages
//	internal/secret    hides the passwords of URLs in errors and the log
//	internal/terminal  escaping of untrusted text
package main
