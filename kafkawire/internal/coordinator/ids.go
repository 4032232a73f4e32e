package coordinator

import (
	"encoding/base64"
	"strings"
	"unicode/utf8"

	"github.com/google/uuid"
)

// isConsumerMemberID reports whether id looks like the id of a KIP-848 client: a UUID in
// standard form, in Java's URL-safe base64 or in librdkafka's standard base64.
func isConsumerMemberID(id string) bool {
	if len(id) == 36 {
		_, err := uuid.Parse(id)
		return err == nil
	}
	b, err := base64.RawURLEncoding.DecodeString(id)
	if err != nil {
		b, err = base64.RawStdEncoding.DecodeString(id)
	}
	return err == nil && len(b) == 16
}

// IDLengthMax limits group ids and instance ids, in bytes. Kafka allows any protocol
// string, but a group id has to fit in a PostgreSQL index entry.
const IDLengthMax = 1024

// ValidGroupID reports whether name is a valid group id. As in Kafka, it may be empty and
// may contain any character.
func ValidGroupID(name string) bool {
	return len(name) <= IDLengthMax && utf8.ValidString(name)
}

// NewMemberID returns a unique id for a classic member: the client id followed by a UUIDv7.
func NewMemberID(clientID string) string {
	if len(clientID) > IDLengthMax {
		clientID = strings.ToValidUTF8(clientID[:IDLengthMax], "")
	}
	return clientID + "-" + uuid.Must(uuid.NewV7()).String()
}

// isClassicMemberID reports whether id has the form that NewMemberID produces.
func isClassicMemberID(id string) bool {
	at := len(id) - 37
	if at < 0 || id[at] != '-' {
		return false
	}
	u, err := uuid.Parse(id[at+1:])
	return err == nil && u.Version() == 7
}
