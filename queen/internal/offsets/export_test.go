package offsets

const (
	CommitRowsMax   = commitRowsMax
	ExpiryGroupsMax = expiryGroupsMax
)

const FastRowsMax = fastRowsMax
