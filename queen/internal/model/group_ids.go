package model

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// kafkaGroupBytesMax limits a Kafka group id so that its escaped form, at most twice
// as long, fits in a PostgreSQL index entry.
const kafkaGroupBytesMax = 1024

// escapedGroupPrefix starts the stored name of a Kafka group whose id is not a valid
// name: it is empty, longer than NameBytesMax, or contains control characters.
// The HTTP API shows and accepts the stored name.
const escapedGroupPrefix = "__kafka_group:"

// StoredGroupName returns the name under which a Kafka group is stored. Control
// characters are escaped in caret notation (NUL is "^@"), and a caret as "^!".
func StoredGroupName(id string) (string, error) {
	switch {
	case ValidateName("group", id) == nil:
		return id, nil
	case len(id) > kafkaGroupBytesMax:
		return "", fmt.Errorf("%w: %w: the group id has %d bytes, at most %d are allowed", ErrInvalidGroup, ErrInvalidName, len(id), kafkaGroupBytesMax)
	case !utf8.ValidString(id):
		return "", fmt.Errorf("%w: %w: the group id is not UTF-8", ErrInvalidGroup, ErrInvalidName)
	}
	name := []byte(escapedGroupPrefix)
	for _, b := range []byte(id) {
		switch {
		case b == '^':
			name = append(name, '^', '!')
		case b < ' ':
			name = append(name, '^', b+'@')
		default:
			name = append(name, b)
		}
	}
	return string(name), nil
}

// KafkaGroupID is the inverse of StoredGroupName. A name that StoredGroupName did not
// escape is returned unchanged.
func KafkaGroupID(name string) string {
	escaped, ok := strings.CutPrefix(name, escapedGroupPrefix)
	if !ok {
		return name
	}
	id := make([]byte, 0, len(escaped))
	for i := 0; i < len(escaped); i++ {
		b := escaped[i]
		if b == '^' && i+1 < len(escaped) {
			i++
			if escaped[i] != '!' {
				b = escaped[i] - '@'
			}
		}
		id = append(id, b)
	}
	if stored, err := StoredGroupName(string(id)); err != nil || stored != name {
		return name
	}
	return string(id)
}
