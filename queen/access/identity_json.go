package access

import "encoding/json"

// identityJSON is an Identity between brokers, as the previous release sends and reads it too.
type identityJSON struct {
	identityFields
	CurrentUser string `json:"currentUser,omitempty"` // set if User holds the former spelling
}

// identityFields is Identity without its methods.
type identityFields Identity

// MarshalJSON implements json.Marshaler.
func (id Identity) MarshalJSON() ([]byte, error) {
	encoded := identityJSON{identityFields: identityFields(id)}
	if id.formerUser != "" {
		encoded.User, encoded.CurrentUser = id.formerUser, id.User
	}
	if id.Proof == ProofNoneTLS {
		encoded.Proof = ProofCertificate // never a superuser, and no certificate can name ANONYMOUS
	}
	return json.Marshal(encoded)
}

// UnmarshalJSON implements json.Unmarshaler.
func (id *Identity) UnmarshalJSON(data []byte) error {
	var encoded identityJSON
	if err := json.Unmarshal(data, &encoded); err != nil {
		return err
	}
	*id = Identity(encoded.identityFields)
	if encoded.CurrentUser != "" {
		id.User, id.formerUser = encoded.CurrentUser, encoded.User
	}
	if id.Proof == ProofCertificate && id.User == AnonymousUser {
		id.Proof = ProofNoneTLS
	}
	return nil
}
