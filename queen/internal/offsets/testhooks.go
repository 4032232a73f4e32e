// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package offsets

const (
	CommitRowsMax   = commitRowsMax
	ExpiryGroupsMax = expiryGroupsMax
)

const FastRowsMax = fastRowsMax
