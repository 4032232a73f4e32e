package access

// AnonymousBypassesLogin reports whether users or tokens are set up while ANONYMOUS is still a
// superuser. A proxy in front of an open listener then makes each of its visitors a superuser.
func (s *Service) AnonymousBypassesLogin() bool {
	return s.LoginConfigured() && s.Image().Superuser(Anonymous(""))
}

// HasAnyAccess reports whether the client is valid, and may do anything at all. If an anonymous client may not,
// a request for a login tells it more than denials and empty lists would.
func (c *Checker) HasAnyAccess() bool {
	return c.holds(func(m *Image) bool {
		valid, superuser := m.standing(c.id)
		return superuser || valid && (m.protected != nil || m.index.mentions(c.id))
	})
}
