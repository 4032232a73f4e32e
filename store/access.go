package store

import (
	"context"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// AccessRows is one version of all users, ACLs and client quotas.
type AccessRows struct {
	Version  uuid.UUID
	Secret   []byte
	Users    []UserRow
	ACLs     []ACLRow
	Quotas   []QuotaRow
	Disabled []string // user names
	Removed  []string // names that stay disabled until their user is added again

	Disablings map[string]int // how often each name has been disabled
}

// UserRow is a user with its SCRAM verifiers.
type UserRow struct {
	Name        string          `json:"name"`
	Superuser   bool            `json:"superuser"`
	Credentials []CredentialRow `json:"credentials,omitempty"`
}

// CredentialRow is a row of scram_credentials.
type CredentialRow struct {
	Mechanism  int8   `json:"mechanism"`
	Salt       []byte `json:"salt"`
	Iterations int    `json:"iterations"`
	StoredKey  []byte `json:"stored_key"`
	ServerKey  []byte `json:"server_key"`
	FromClient bool   `json:"from_client"`
}

// ACLRow is a row of acls.
type ACLRow struct {
	Kind      int8   `json:"kind"`
	Pattern   int8   `json:"pattern"`
	Name      string `json:"name"`
	Principal string `json:"principal"`
	Host      string `json:"host"`
	Operation int8   `json:"operation"`
	Allow     bool   `json:"allow"`
}

// QuotaRow is a row of client_quotas.
type QuotaRow struct {
	UserScope   int8    `json:"user_scope"`
	User        string  `json:"user_name"`
	ClientScope int8    `json:"client_scope"`
	ClientID    string  `json:"client_id"`
	Key         string  `json:"key"`
	Value       float64 `json:"value"`
}

// AccessChange lists rows to delete and rows to insert. To replace a row, do both.
type AccessChange struct {
	DeleteUsers  []string   `json:"delete_users,omitempty"`
	InsertUsers  []UserRow  `json:"insert_users,omitempty"`
	DeleteACLs   []ACLRow   `json:"delete_acls,omitempty"`
	InsertACLs   []ACLRow   `json:"insert_acls,omitempty"`
	DeleteQuotas []QuotaRow `json:"delete_quotas,omitempty"`
	InsertQuotas []QuotaRow `json:"insert_quotas,omitempty"`
	EnableUsers  []string   `json:"enable_users,omitempty"`
	DisableUsers []string   `json:"disable_users,omitempty"`
	RemoveNames  []string   `json:"remove_names,omitempty"` // see AccessRows.Removed; EnableUsers undoes it
}

// Empty reports whether the change lists no row.
func (c AccessChange) Empty() bool {
	return len(c.DeleteUsers)+len(c.InsertUsers)+len(c.DeleteACLs)+len(c.InsertACLs)+len(c.DeleteQuotas)+len(c.InsertQuotas)+
		len(c.EnableUsers)+len(c.DisableUsers)+len(c.RemoveNames) == 0
}

// ReadAccess returns all users, ACLs and quotas, unless they are still at the known version.
func (db *DB) ReadAccess(ctx context.Context, known uuid.UUID) (rows AccessRows, changed bool, err error) {
	found, err := queryRows(ctx, db, accessReadSQL, namedArgs{{"known", known}}, pgx.RowToStructByPos[AccessRows])
	if len(found) == 0 {
		return AccessRows{}, false, err
	}
	return found[0], true, nil
}

// ChangeAccess applies a change if the stored version is still the given one. Retries
// with the same call id take effect once. That id becomes the version.
func (db *DB) ChangeAccess(ctx context.Context, call, version uuid.UUID, change AccessChange) (applied bool, err error) {
	return only(query[bool](ctx, db, accessChangeSQL, namedArgs{{"call", call}, {"version", version}, {"change", change}}))
}
