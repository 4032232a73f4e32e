package api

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
