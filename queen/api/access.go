package api

// User is a stored user.
type User struct {
	Name       string   `json:"name"`
	Superuser  bool     `json:"superuser"`
	Mechanisms []string `json:"mechanisms"` // the SCRAM mechanisms for which it has a credential
	// Disabled means that the name cannot log in. A disabled name is listed even if no user is stored.
	Disabled bool `json:"disabled,omitempty"`
}

// UserList is the response of GET /users.
type UserList struct {
	Users []User `json:"users"`
}

// ACL allows or denies a principal one operation on the resources that match a name.
type ACL struct {
	ResourceType string `json:"resourceType"`
	PatternType  string `json:"patternType"`
	ResourceName string `json:"resourceName"`
	Principal    string `json:"principal"` // User:NAME, Role:NAME or User:*
	Host         string `json:"host"`      // an IP address or *
	Operation    string `json:"operation"`
	Permission   string `json:"permission"`
	// Warning says why the ACL matches nothing, or less than it appears to. Requests ignore it.
	Warning string `json:"warning,omitempty"`
}

// ACLsCreated is the response of POST /acls.
type ACLsCreated struct {
	Success  bool     `json:"success"`
	Warnings []string `json:"warnings,omitempty"` // the distinct warnings of the ACLs, and whom they lock out
}

// ACLList is the body of the requests and responses of /acls and /acls/delete.
type ACLList struct {
	ACLs []ACL `json:"acls"`
}

// Decision is the response of GET /acls/check.
type Decision struct {
	Allowed   bool `json:"allowed"`
	Superuser bool `json:"superuser"`
	Disabled  bool `json:"disabled,omitempty"` // the user is disabled or removed, so no ACL applies
	ACL       *ACL `json:"acl,omitempty"`      // the ACL that decided, if any
}

// QuotaEntity selects the clients that a quota is for: a user, a client id or both. Each part
// is either a name or the default, which applies to every name without a quota of its own.
type QuotaEntity struct {
	User            string `json:"user,omitempty"`
	DefaultUser     bool   `json:"defaultUser,omitempty"`
	ClientID        string `json:"clientId,omitempty"`
	DefaultClientID bool   `json:"defaultClientId,omitempty"`
}

// Quota holds the limits of an entity.
type Quota struct {
	QuotaEntity
	Limits   map[string]float64 `json:"limits"`             // by key, such as producer_byte_rate
	NoEffect []string           `json:"noEffect,omitempty"` // the keys of Limits that are stored but not enforced
}

// QuotaList is the response of GET and POST /quotas.
type QuotaList struct {
	Quotas []Quota `json:"quotas"`
}

// QuotaChange is an element of "quotas" in the body of POST /quotas.
type QuotaChange struct {
	QuotaEntity
	// Limits holds numbers, or byte rates with a unit such as 10MB. A nil value removes the limit.
	Limits map[string]*string `json:"limits"`
}
