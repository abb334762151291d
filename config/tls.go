package config

import (
	"fmt"
	"slices"
)

// ServesTLS says whether an API is served over TLS. Its name is one of those that http.tls_except takes.
func (c Config) ServesTLS(api string) bool {
	return c.TLSCert != "" && !slices.Contains(c.TLSExcept, api)
}

// tlsExceptions reports names in http.tls_except that are no API.
func (c Config) tlsExceptions() (problems []error) {
	for _, name := range c.TLSExcept {
		if !slices.Contains([]string{"restapi", "ipfsproxy", "pinsvc", "ipfs.gateway"}, name) {
			problems = append(problems, fmt.Errorf("http.tls_except: %q; the APIs are restapi, ipfsproxy, pinsvc and ipfs.gateway", name))
		}
	}
	return problems
}
