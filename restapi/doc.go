// Package restapi serves the cluster's REST API. Each handler parses a request, calls one method of
// Service and encodes the result. The route table also generates docs/reference/rest.md and openapi.yaml.
package restapi
