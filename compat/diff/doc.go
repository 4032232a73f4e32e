// Package diff sends the same requests to Queen and Apache Kafka, and compares the responses field
// by field. compat/expect/diff.txt lists the intended differences. Run it with `make compat-kafka`.
package diff
