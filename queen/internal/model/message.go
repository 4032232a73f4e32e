package model

import "fmt"

// IDBytesMax limits a client's id (transactionId).
const IDBytesMax = 65_535

// ValidateID checks the length of a client's id. A nil id is valid.
func ValidateID(id []byte) error {
	if id != nil && (len(id) == 0 || len(id) > IDBytesMax) {
		return fmt.Errorf("%w: transactionId must have 1 to %d bytes, got %d; omit it to have one generated",
			ErrInvalidRequest, IDBytesMax, len(id))
	}
	return nil
}
