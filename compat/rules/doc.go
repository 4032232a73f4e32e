// Package rules sends the same administrative requests through the Kafka protocol, the HTTP API,
// the console and the CLI of a two-broker cluster, and checks that all four follow one set of rules.
package rules
