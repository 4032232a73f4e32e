package token

import (
	"encoding/json"
	"strings"

	"github.com/golang-jwt/jwt/v5"
)

// payload holds all claims of a token.
type payload struct{ jwt.MapClaims }

// UnmarshalJSON implements json.Unmarshaler.
func (p *payload) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, &p.MapClaims) }

// GetAudience implements jwt.Claims. The access tokens of Amazon Cognito, which token_use
// identifies, have no aud; their client_id takes its place.
func (p *payload) GetAudience() (jwt.ClaimStrings, error) {
	_, hasAudience := p.MapClaims["aud"]
	if client, ok := p.MapClaims["client_id"].(string); ok && !hasAudience && p.MapClaims["token_use"] == "access" {
		return jwt.ClaimStrings{client}, nil
	}
	return p.MapClaims.GetAudience()
}

// claim returns the claim of that name, or else follows a path such as realm_access.roles.
// Each name on the path may itself contain dots.
func claim(object map[string]any, name string) any {
	if value, ok := object[name]; ok {
		return value
	}
	for i, c := range name {
		if inner, ok := object[name[:i]].(map[string]any); ok && c == '.' {
			if value := claim(inner, name[i+1:]); value != nil {
				return value
			}
		}
	}
	return nil
}

// roles accepts an array of strings, or a space-separated string like OAuth's scope.
func roles(value any) (names []string) {
	if text, ok := value.(string); ok {
		return strings.Fields(text)
	}
	list, _ := value.([]any)
	for _, item := range list {
		if name, ok := item.(string); ok {
			names = append(names, name)
		}
	}
	return names
}
