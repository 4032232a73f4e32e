package httpapi

import (
	"net/http"

	"queenmq/queen/access"
	"queenmq/queen/api"
)

var errNoAccess = &problem{status: http.StatusNotFound, word: "not_served", text: "this server runs without users and ACLs"}

// accessImage returns users and ACLs including the latest changes of other brokers.
func (x *exchange) accessImage() (*access.Image, error) {
	if x.s.cfg.Access == nil {
		return nil, errNoAccess
	}
	err := x.s.cfg.Access.Refresh(x.req.Context())
	return x.s.cfg.Access.Image(), err
}

// changeAccess makes a change whose response has no data.
func (x *exchange) changeAccess(status int, change func(*access.Service) error) (answer, error) {
	if x.s.cfg.Access == nil {
		return answer{}, errNoAccess
	}
	return answer{status: status, body: encode(api.Success{Success: true})}, change(x.s.cfg.Access)
}

// listUsers serves GET /api/v1/users.
func (s *Server) listUsers(x *exchange) (answer, error) {
	image, err := x.accessImage()
	if err != nil {
		return answer{}, err
	}
	users := []api.User{}
	for _, u := range image.Users() {
		mechanisms := []string{}
		for _, c := range u.Credentials {
			mechanisms = append(mechanisms, c.Mechanism.String())
		}
		users = append(users, api.User{Name: u.Name, Superuser: u.Superuser, Mechanisms: mechanisms})
	}
	return okJSON(api.UserList{Users: users}), nil
}

// createUser serves POST /api/v1/users {"name", "password", "superuser"?}.
func (s *Server) createUser(x *exchange) (answer, error) {
	var name, password string
	var superuser bool
	if err := x.readBodyFields(fieldReaders{"name": stringInto(&name), "password": stringInto(&password), "superuser": boolInto(&superuser)}); err != nil {
		return answer{}, err
	}
	return x.changeAccess(http.StatusCreated, func(a *access.Service) error {
		return a.CreateUser(x.req.Context(), x.client, name, password, superuser)
	})
}

// updateUser serves PATCH /api/v1/users/{user} {"password"?, "superuser"?}.
func (s *Server) updateUser(x *exchange) (answer, error) {
	var password *string
	var superuser *bool
	if err := x.readBodyFields(fieldReaders{"password": ifPresent(&password, stringInto), "superuser": ifPresent(&superuser, boolInto)}); err != nil {
		return answer{}, err
	}
	if password == nil && superuser == nil {
		return answer{}, badRequest("invalid_request", "set password, superuser or both")
	}
	return x.changeAccess(http.StatusOK, func(a *access.Service) error {
		return a.UpdateUser(x.req.Context(), x.client, x.names.user, password, superuser)
	})
}

// deleteUser serves DELETE /api/v1/users/{user}.
func (s *Server) deleteUser(x *exchange) (answer, error) {
	return x.changeAccess(http.StatusOK, func(a *access.Service) error {
		return a.DeleteUser(x.req.Context(), x.client, x.names.user)
	})
}
