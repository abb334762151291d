package config

import (
	"fmt"
	"slices"
)

// ServesTLS reports whether an API is served over TLS. api is a name that http.tls_except accepts.
func (c Config) ServesTLS(api string) bool {
	return c.TLSCert != "" && !slices.Contains(c.TLSExcept, api)
}

// validateTLSExcept reports unknown API names in http.tls_except.
func (c Config) validateTLSExcept() (problems []error) {
	for _, name := range c.TLSExcept {
		if !slices.Contains([]string{"restapi", "ipfsproxy", "pinsvc", "ipfs.gateway"}, name) {
			problems = append(problems, fmt.Errorf("http.tls_except: unknown API %q; use restapi, ipfsproxy, pinsvc or ipfs.gateway", name))
		}
	}
	return problems
}
