package httpapi

import (
	"net/http"

	"queenmq/queen/api"
)

// succeeded is the response to a change that returns no data.
func succeeded(status int, err error) (response, error) {
	return response{status: status, body: encode(api.Success{Success: true})}, err
}

// listUsers serves GET /api/v1/users.
func (s *Server) listUsers(x *exchange) (response, error) {
	stored, err := x.caller.Users(x.req.Context())
	if err != nil {
		return response{}, err
	}
	users := []api.User{}
	for _, u := range stored {
		mechanisms := []string{}
		for _, c := range u.Credentials {
			mechanisms = append(mechanisms, c.Mechanism.String())
		}
		users = append(users, api.User{Name: u.Name, Superuser: u.Superuser, Mechanisms: mechanisms, Disabled: u.Disabled})
	}
	return okJSON(api.UserList{Users: users}), nil
}

// createUser serves POST /api/v1/users {"name", "password", "superuser"?}.
func (s *Server) createUser(x *exchange) (response, error) {
	var name, password string
	var superuser bool
	if err := x.readBodyFields(fieldReaders{"name": stringInto(&name), "password": stringInto(&password), "superuser": boolInto(&superuser)}); err != nil {
		return response{}, err
	}
	return succeeded(http.StatusCreated, x.caller.CreateUser(x.req.Context(), name, password, superuser))
}

// updateUser serves PATCH /api/v1/users/{user} {"password"?, "superuser"?} or {"disabled"}.
func (s *Server) updateUser(x *exchange) (response, error) {
	var password *string
	var superuser, disabled *bool
	if err := x.readBodyFields(fieldReaders{
		"password": ifPresent(&password, stringInto), "superuser": ifPresent(&superuser, boolInto), "disabled": ifPresent(&disabled, boolInto),
	}); err != nil {
		return response{}, err
	}
	if (password == nil && superuser == nil) == (disabled == nil) {
		return response{}, badRequest("invalid_request", "set password, superuser or both, or else only disabled")
	}
	if disabled != nil {
		return succeeded(http.StatusOK, x.caller.SetUserDisabled(x.req.Context(), x.names.user, *disabled))
	}
	return succeeded(http.StatusOK, x.caller.UpdateUser(x.req.Context(), x.names.user, password, superuser))
}

// deleteUser serves DELETE /api/v1/users/{user}.
func (s *Server) deleteUser(x *exchange) (response, error) {
	return succeeded(http.StatusOK, x.caller.DeleteUser(x.req.Context(), x.names.user))
}
