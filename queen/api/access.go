package api

// User is a stored user.
type User struct {
	Name      string `json:"name"`
	Superuser bool   `json:"superuser"`
	// The SCRAM mechanisms for which it has a credential.
	Mechanisms []string `json:"mechanisms"`
	// Present if the name is disabled, even without a stored user.
	Disabled bool `json:"disabled,omitempty" jsonschema:"const=true"`
}

// UserList is the response of GET /users.
type UserList struct {
	Users []User `json:"users"`
}

// ACL allows or denies a principal one operation on the resources that match a name.
type ACL struct {
	ResourceType string `json:"resourceType" jsonschema:"ref=ResourceType"`
	PatternType  string `json:"patternType" jsonschema:"optional,enum=literal,enum=prefixed,default=literal"`
	// A name, a prefix or *. Required except for the cluster.
	ResourceName string `json:"resourceName" jsonschema:"optional"`
	// User:NAME, Role:NAME or User:*.
	Principal string `json:"principal"`
	// An IP address or *.
	Host       string `json:"host" jsonschema:"optional,default=*"`
	Operation  string `json:"operation" jsonschema:"ref=AclOperation"`
	Permission string `json:"permission" jsonschema:"optional,enum=allow,enum=deny,default=allow"`
	// Why the ACL matches nothing, or less than it appears to. It has no effect in a request.
	Warning string `json:"warning,omitempty"`
}

// ACLsCreated is the response of POST /acls.
type ACLsCreated struct {
	Success bool `json:"success" jsonschema:"const=true"`
	// Present if an ACL matches nothing, or less than it appears to, or if it closes a resource that --allow-if-no-acl
	// left open.
	Warnings []string `json:"warnings,omitempty"`
}

// ACLList is the body of the requests and responses of /acls and /acls/delete.
type ACLList struct {
	ACLs []ACL `json:"acls"`
}

// Decision is the response of GET /acls/check.
type Decision struct {
	Allowed   bool `json:"allowed"`
	Superuser bool `json:"superuser"`
	// Present if the user is disabled or removed, so that no ACL applies.
	Disabled bool `json:"disabled,omitempty" jsonschema:"const=true"`
	// The ACL that decided, if any.
	ACL *ACL `json:"acl,omitempty"`
}

// QuotaEntity selects the clients that a quota is for: a user, a client id or both. Each part
// is either a name or the default, which applies to every name without a quota of its own.
type QuotaEntity struct {
	User string `json:"user,omitempty"`
	// Instead of user: each user without a quota of its own.
	DefaultUser bool   `json:"defaultUser,omitempty"`
	ClientID    string `json:"clientId,omitempty"`
	// Instead of clientId: each client id without a quota of its own.
	DefaultClientID bool `json:"defaultClientId,omitempty"`
}

// Quota holds the limits of an entity.
type Quota struct {
	QuotaEntity
	// By key, such as producer_byte_rate.
	Limits map[string]float64 `json:"limits"`
	// The keys of limits that are stored but not enforced.
	NoEffect []string `json:"noEffect,omitempty"`
}

// QuotaList is the response of GET and POST /quotas.
type QuotaList struct {
	Quotas []Quota `json:"quotas"`
}

// QuotaChange is an element of "quotas" in the body of POST /quotas.
type QuotaChange struct {
	QuotaEntity
	// Limits by key: producer_byte_rate or consumer_byte_rate, which may have a unit such as 10MB. request_percentage and
	// controller_mutation_rate are stored without effect. Null removes a limit.
	Limits map[string]*string `json:"limits" jsonschema:"types=string;number;null"`
}
