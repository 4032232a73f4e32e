package access

// AnonymousBypassesLogin reports whether users or tokens are set up while ANONYMOUS is still a
// superuser. A proxy in front of an open listener then makes each of its visitors a superuser.
func (s *Service) AnonymousBypassesLogin() bool {
	return s.LoginConfigured() && s.Image().Superuser(Anonymous(""))
}
