package queentype

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// ValidateKey checks a key or part of a key. what names it in the error.
func ValidateKey(what, key string) error {
	if reason := checkText(key, KVKeyBytesMax); reason != "" {
		return fmt.Errorf("%w: the %s %s", ErrInvalidName, what, reason)
	}
	return nil
}

// DisplayGroup returns a stored group name as the APIs show it.
func DisplayGroup(name string) string {
	if name == DefaultGroup {
		return ""
	}
	return name
}

// NameBytesMax limits the names of queues, partitions and groups.
const NameBytesMax = 249

// ValidateName checks a queue's, partition's or group's name: 1 to 249 bytes of
// UTF-8 without control characters. what names it in the error.
func ValidateName(what, name string) error {
	if reason := checkText(name, NameBytesMax); reason != "" {
		return fmt.Errorf("%w: the %s name %s", ErrInvalidName, what, reason)
	}
	return nil
}

// SpaceHint returns a remark to put after a quoted name or id in an error, if it begins or ends with
// white space. That is legal, but mostly comes from pasting, and is easy to overlook.
func SpaceHint(name string) string {
	if strings.TrimSpace(name) == name {
		return ""
	}
	return " (it begins or ends with a space)"
}

// OffsetsTopic shows committed offsets to Kafka's tools.
const OffsetsTopic = "__consumer_offsets"

// IsInternalTopic reports whether name is one of Kafka's internal topics, which take no messages from clients.
// The SQL function push_target_check has the same names.
func IsInternalTopic(name string) bool {
	return name == OffsetsTopic || name == "__transaction_state" || name == "__share_group_state"
}

// ValidateTarget checks the name of a queue that is to get a message.
func ValidateTarget(queue string) error {
	if IsInternalTopic(queue) {
		return fmt.Errorf("%w: %q is an internal topic of Kafka; write to another queue", ErrInvalidName, queue)
	}
	return ValidateName("queue", queue)
}

// checkText returns the reason that text is not 1 to bytesMax bytes of UTF-8 without
// control characters, or "" if it is valid.
func checkText(text string, bytesMax int) string {
	switch {
	case text == "":
		return "is empty"
	case len(text) > bytesMax:
		return fmt.Sprintf("has %d bytes, at most %d are allowed", len(text), bytesMax)
	case !utf8.ValidString(text):
		return "is not UTF-8"
	}
	for i := range len(text) {
		if text[i] < 0x20 {
			return fmt.Sprintf("has a control character (0x%02x) at byte %d", text[i], i)
		}
	}
	return ""
}

// KVKeyBytesMax limits the keys of the key-value store.
const KVKeyBytesMax = 1024

// DefaultGroup is the stored group of consumers that name none. It is a control character,
// so it cannot collide with a client's name.
const DefaultGroup = "\x01"

// StoredHTTPGroup validates an HTTP group name and returns its stored name.
func StoredHTTPGroup(g string) (string, error) {
	if g == "" {
		return DefaultGroup, nil
	}
	// The stored name of a Kafka group may be longer than other names.
	if err := ValidateName("group", g); err != nil && KafkaGroupID(g) == g {
		return "", fmt.Errorf("%w: %w", ErrInvalidGroup, err)
	}
	return g, nil
}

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
