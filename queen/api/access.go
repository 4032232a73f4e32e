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
	Disabled  bool `json:"disabled,omitempty"` // the user is disabled, so no ACL applies
	ACL       *ACL `json:"acl,omitempty"`      // the ACL that decided, if any
}
