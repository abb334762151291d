package httpserver

import (
	"log/slog"

	"github.com/holdfast-ipfs/holdfast/internal/auth"
)

// Former names, kept until their users have switched.
type (
	Front  = Server             // Front is Server.
	Guard  = auth.Authenticator // Guard is auth.Authenticator.
	Access = auth.Config        // Access is auth.Config.
)

// NewGuard is auth.New.
func NewGuard(c auth.Config, logger *slog.Logger) *auth.Authenticator { return auth.New(c, logger) }

// LoadAuthorities is auth.LoadClientCAs.
func LoadAuthorities(file string) (*auth.ClientCAs, error) { return auth.LoadClientCAs(file) }
