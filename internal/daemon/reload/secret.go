package reload

// SetSecret replaces the cluster secret, which ends the access tokens and sessions of the old one.
func (s *Settings) SetSecret(secret []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.secret = secret; s.guard != nil {
		rules := s.guard.Policy().Config
		rules.TokenKey = secret
		s.guard.Set(rules)
	}
}
